import Redis from 'ioredis';

const redis = new Redis(process.env.REDIS_URL);

/** Counts a visit; returns how many there were in this minute. */
export async function visit(page) {
  const [[, count]] = await redis
    .multi()
    .incr(`visits:${page}`)
    .expire(`visits:${page}`, 60, 'NX')
    .exec();
  return count;
}
