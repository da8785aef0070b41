import 'valkey-ts/register';

export default { test: { setupFiles: ['valkey-ts/register'] } };
