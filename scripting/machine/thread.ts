/**
 * A Lua thread: a coroutine or the main program, with its stack of values and its calls in progress.
 *
 * The whole state of a script that is interpreted is here and in the machine, nothing on JavaScript's own stack. So
 * it can be paused at any instruction and continued later.
 *
 * Native functions work with this class (see auxiliary/arguments.ts for reading arguments): they `push` their results
 * and return the number of them. A native function that calls Lua ends with `return thread.callThen(...)`; the rest
 * of its work is another function, which runs when the results are available.
 */
import type { Instruction } from './code.js';
import { failure, LuaError } from './error.js';
import type { Machine } from './machine.js';
import { ValueStack } from './value-stack.js';
import {
  type Closure,
  type LuaValue,
  type NativeBody,
  type NativeFunction,
  Upvalue,
} from './values.js';

/** How the result of a metamethod is used by the instruction that called it. */
export const Finish = {
  /** An ordinary call: the results replace the called function on the stack. */
  none: 0,
  /** The result goes into a register. */
  store: 1,
  /** The result is ignored. */
  drop: 2,
  /** The result decides a comparison. */
  test: 3,
  /** The negated result decides a comparison: `a <= b` by way of `b < a`. */
  testNot: 4,
  /** The result replaces two operands of a concatenation, which continues. */
  concat: 5,
  /** The call of the iterator in a generic `for`: ordinary, but counted as a call from native code, as in Lua. */
  iterate: 6,
} as const;

/** Returned by a native function in place of a number of results when it has called Lua or paused. */
export const PENDING = -1;

/** Maximum number of calls in progress in a thread. */
const MAX_CALLS = 20_000;
/** Maximum nesting of calls from native functions into Lua, which the C stack limits in Valkey. */
const MAX_HOST_CALLS = 200;

/** A call in progress. The objects are reused by later calls of the same depth. */
export class Frame {
  /** Null for native functions. */
  closure: Closure | null = null;
  native: NativeFunction | null = null;
  /** The closure's instructions; null for native functions. */
  code: Instruction[] | null = null;
  /** Index of the next instruction. */
  pc = 0;
  /** Stack index of the first register, or of a native function's first argument. */
  base = 0;
  /** Stack index of the function, which its results replace. */
  func = 0;
  /** Number of results wanted; -1 for all. */
  wanted = 0;
  /** A `Finish`, and the register it needs. */
  finish = 0;
  finishAt = 0;
  /** Number of calls from native functions into Lua among this call and those below it. */
  hostCalls = 0;
  /**
   * For native functions: the continuation to run when the called function returns, and the stack index of its
   * results.
   */
  after: NativeBody | null = null;
  callee = 0;
  /** For native functions: runs in place of `after` when the called function fails, with the error as its result. */
  rescue: NativeBody | null = null;
  /** Whether this is a tail call, which replaced its caller. */
  tail = false;
  /** The frames of the depths below and above; the lowest is its own caller. */
  readonly caller: Frame;
  next: Frame | null = null;

  constructor(caller: Frame | null) {
    this.caller = caller ?? this;
  }

  /** Stack index after the last register. */
  get top(): number {
    return this.base + (this.closure?.code.registers ?? 0);
  }
}

export type ThreadStatus = 'suspended' | 'running' | 'normal' | 'dead';

export class Thread extends ValueStack {
  readonly machine: Machine;
  readonly frames: Frame[];
  /** The innermost call. */
  frame: Frame;
  depth = 0;
  status: ThreadStatus = 'suspended';
  /** The thread that resumed this coroutine and waits for it. */
  resumer: Thread | null = null;
  /** The upvalues that are still on the stack, by stack index. */
  private readonly open: (Upvalue | undefined)[] = [undefined];
  private ownAddress = 0;

  constructor(machine: Machine) {
    super();
    this.machine = machine;
    this.frame = new Frame(null);
    this.frames = [this.frame];
  }

  /** The unique number that `tostring` shows as the thread's address. */
  get address(): number {
    if (this.ownAddress === 0) this.ownAddress = this.machine.nextAddress();
    return this.ownAddress;
  }

  /**
   * For native functions: calls a function, then runs `after` in place of returning.
   *
   * The function must have been pushed at `func`, followed by its arguments. `after` runs as part of the same call:
   * `base` is unchanged, and the results are `stack[frame.callee]` up to `top`. It returns results or calls again.
   * Between the two, nothing may be kept on the stack but arguments and results.
   *
   * @param wanted - Number of results wanted; -1 for all.
   * @param rescue - Runs in place of `after` when the called function fails, with the error as its only result.
   *   Without it, the error goes on to the next call that has one.
   */
  callThen(
    func: number,
    wanted: number,
    after: NativeBody,
    rescue: NativeBody | null = null,
  ): number {
    const { frame } = this;
    frame.after = after;
    frame.callee = func;
    frame.rescue = rescue;
    this.machine.call(this, func, wanted);
    return PENDING;
  }

  /**
   * For native functions with much to do: pauses, so that the server can act, and continues with `after`. To be used
   * as `return thread.pauseThen(...)` when `machine.budget` is used up.
   */
  pauseThen(after: NativeBody): number {
    const { frame } = this;
    frame.after = after;
    frame.callee = this.top;
    frame.rescue = null;
    return PENDING;
  }

  /** Result `i` of the function called with `callThen`, from 0; nil when there are fewer. */
  result(i: number): LuaValue {
    const at = this.frame.callee + i;
    return at < this.top ? this.stack[at] : undefined;
  }

  /** Pushes a frame for a new call. The caller fills it in. */
  pushFrame(hostCall: boolean): Frame {
    const { hostCalls, next } = this.frame;
    if (this.depth + 1 >= MAX_CALLS) throw failure(this, 'stack overflow');
    this.depth++;
    const frame = next ?? this.addFrame();
    frame.hostCalls = hostCall ? hostCalls + 1 : hostCalls;
    frame.tail = false;
    this.frame = frame;
    if (hostCall && frame.hostCalls >= MAX_HOST_CALLS) this.checkHostCalls();
    return frame;
  }

  /** As `pushFrame`, for a call made by an instruction of a Lua function. See `Frame` for the parameters. */
  pushLuaFrame(func: number, wanted: number): Frame {
    const frame = this.pushFrame(false);
    frame.func = func;
    frame.wanted = wanted;
    frame.finish = Finish.none;
    return frame;
  }

  private addFrame(): Frame {
    const frame = new Frame(this.frame);
    this.frame.next = frame;
    this.frames.push(frame);
    return frame;
  }

  private checkHostCalls(): void {
    const { hostCalls } = this.frame;
    if (hostCalls === MAX_HOST_CALLS) {
      this.popFrame();
      throw failure(this, 'C stack overflow');
    }
    if (hostCalls >= MAX_HOST_CALLS + (MAX_HOST_CALLS >> 3)) {
      this.popFrame();
      throw new LuaError('error in error handling');
    }
  }

  popFrame(): void {
    this.depth--;
    this.frame = this.frame.caller;
  }

  /** Drops all calls above the one at `depth`. */
  cutTo(depth: number): void {
    this.depth = depth;
    const frame = this.frames[depth];
    if (frame === undefined) return;
    this.frame = frame;
    this.base = frame.base;
  }

  /** Returns the upvalue for a register. All closures that use the register share it. */
  findUpvalue(index: number): Upvalue {
    const { open } = this;
    while (open.length <= index) open.push(undefined);
    open[index] ??= new Upvalue(this.stack, index);
    return open[index];
  }

  /** Detaches the upvalues of all registers from `level` on, which then have their own copies of the values. */
  closeUpvalues(level: number): void {
    const { open } = this;
    while (open.length > level) open.pop()?.close();
  }

  /** Clears the thread for the next script. */
  reset(): void {
    this.closeUpvalues(0);
    const { stack, claimed } = this;
    // For so few slots, a loop is faster than `fill`.
    for (let i = 0; i < claimed; i++) stack[i] = undefined;
    this.claimed = 0;
    this.cutTo(0);
    this.top = 1;
    this.base = 0;
    this.status = 'suspended';
    this.resumer = null;
  }
}
