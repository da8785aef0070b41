/** Runs a program of bench/ under a real kernel with cgroup v2: in QEMU's emulation, on a disk of its own, without a network. */
import { execFileSync, spawn } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';

const GUEST_MIB = 2048;
const MAX_RUN_MS = 60 * 60_000;
const RESULT = 'result: ';

const outputOf = (file: string, ...args: string[]): string =>
  execFileSync(file, args, { encoding: 'utf8' }).trim();
const which = (name: string): string => outputOf('sh', '-c', 'command -v "$0"', name);

/**
 * @param program - A compiled file, which gets `input` as JSON in its first argument, and prints its results with `RESULT`.
 * @param programs - Programs of this machine, which keep their paths.
 * @param files - Other files and directories, by their paths in the guest.
 */
export async function* runInGuest<Result>(
  program: URL,
  input: unknown,
  programs: readonly string[],
  files: Readonly<Record<string, string>>,
): AsyncGenerator<Result> {
  const kernel = process.env.GUEST_KERNEL;
  if (!kernel) throw new Error('GUEST_KERNEL must name a kernel with NVMe and ext4 built in');
  const work = mkdtempSync(join(tmpdir(), 'guest-'));
  const [root, disk] = [join(work, 'root'), join(work, 'disk')];
  const copy = (from: string, to = from) =>
    cpSync(from, join(root, to), { recursive: true, dereference: true });
  try {
    for (const name of ['bin', 'data', 'dev', 'proc', 'sys', 'tmp'])
      mkdirSync(join(root, name), { recursive: true });
    for (const path of [process.execPath, ...programs.map(which)])
      for (const one of [path, ...(outputOf('ldd', path).match(/\/\S+/g) ?? [])]) copy(one);
    for (const [to, from] of Object.entries(files)) copy(from, to);
    copy(which('busybox'), 'bin/busybox');
    for (const name of outputOf('busybox', '--list').split('\n'))
      if (name !== 'busybox' && !programs.some((one) => basename(one) === name))
        symlinkSync('busybox', join(root, 'bin', name));
    // The kernel would charge the pages of a shared file to whoever reads them first.
    copy(process.execPath, 'driver/node');
    const entryPoints = [fileURLToPath(program)];
    const outfile = join(root, 'driver/program.mjs');
    buildSync({ entryPoints, outfile, bundle: true, platform: 'node', format: 'esm' });
    writeFileSync(join(root, 'driver/input'), JSON.stringify(input));
    writeFileSync(join(root, 'init'), INIT, { mode: 0o755 });
    outputOf('mkfs.ext4', '-q', '-d', root, disk, '4G');
    const qemu = spawn('qemu-system-x86_64', qemuArguments(kernel, disk), {
      stdio: ['ignore', 'pipe', 'inherit'],
      timeout: MAX_RUN_MS,
    });
    for await (const line of createInterface(qemu.stdout)) {
      if (line.startsWith(RESULT)) yield JSON.parse(line.slice(RESULT.length));
      else if (line !== '') console.log(`guest: ${line}`);
    }
  } finally {
    rmSync(work, { recursive: true });
  }
}

const INIT = `#!/bin/sh
export PATH=/bin:/usr/bin:/usr/local/bin
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t cgroup2 none /sys/fs/cgroup
mount -t devtmpfs dev /dev 2>/dev/null
ip link set lo up
echo '+memory +io' > /sys/fs/cgroup/cgroup.subtree_control
/driver/node /driver/program.mjs "$(cat /driver/input)"
poweroff -f
`;

function qemuArguments(kernel: string, disk: string): string[] {
  const boot = 'console=ttyS0 root=/dev/nvme0n1 rw rootwait init=/init quiet loglevel=1 panic=-1';
  return [
    ...`-accel tcg -cpu Westmere -smp 2 -m ${GUEST_MIB} -nic none -no-reboot`.split(' '),
    ...'-display none -monitor none -serial stdio -device nvme,drive=disk,serial=1'.split(' '),
    ...['-kernel', kernel, '-append', `${boot} mitigations=off`],
    ...['-drive', `file=${disk},if=none,id=disk,format=raw,cache=unsafe`],
  ];
}
