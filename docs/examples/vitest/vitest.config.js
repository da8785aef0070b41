export default { test: { setupFiles: ['valkey-ts/register'] } };
