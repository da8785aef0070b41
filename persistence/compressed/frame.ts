/** What the readers and writers of compressed frames share. */

/** The frame is not valid, or has a feature that cannot be read. */
export class FrameError extends Error {}

/** Returns the next `count` bytes of the frame, in memory of their own. Throws if there are fewer. */
export type FrameInput = (count: number) => Buffer;

/**
 * Yields the contents of one frame in pieces, each valid until the next one is asked for. It reads no byte behind the
 * frame, and ends after it has verified the frame's checksum.
 *
 * @param verifies - If false, checksums are skipped: `rdbchecksum no`.
 * @returns Whether a checksum of the contents was verified.
 * @throws {FrameError}
 */
export type FrameReader = (input: FrameInput, verifies: boolean) => Generator<Uint8Array, boolean>;

export function check(holds: boolean, fault: string): void {
  if (!holds) throw new FrameError(fault);
}

/** Takes the next contents of a frame, and returns its next bytes. */
export type FrameWriter = (bytes: Uint8Array, isLast: boolean) => Uint8Array[];
