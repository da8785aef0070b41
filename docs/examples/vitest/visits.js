import Redis from 'ioredis';

const redis = new Redis(process.env.REDIS_URL);

/** Counts a visit, and returns the number of visits in the current minute. */
export async function visit(page) {
  const [[, count]] = await redis
    .multi()
    .incr(`visits:${page}`)
    .expire(`visits:${page}`, 60, 'NX')
    .exec();
  return count;
}
