/** The part of the Protocol Buffers wire format that the RDB section needs. Messages have one character per byte. */

const Wire = { varint: 0, fixed64: 1, delimited: 2, fixed32: 5 } as const;

function varint(value: number | bigint): string {
  let text = '';
  let rest = BigInt.asUintN(64, BigInt(value));
  for (; rest >= 0x80n; rest >>= 7n) text += String.fromCharCode(Number(rest & 0x7fn) | 0x80);
  return text + String.fromCharCode(Number(rest));
}

/** Zero is left out, as in proto3, unless the field is declared `optional`. */
export function integerField(number: number, value: number | boolean, isOptional = false): string {
  return value || isOptional ? varint(number * 8 + Wire.varint) + varint(Number(value)) : '';
}

/** A string, or a message. */
export function bytesField(number: number, ...parts: string[]): string {
  const contents = parts.join('');
  return varint(number * 8 + Wire.delimited) + varint(contents.length) + contents;
}

export function doubleField(number: number, value: number): string {
  const bytes = Buffer.alloc(8);
  bytes.writeDoubleLE(value);
  return varint(number * 8 + Wire.fixed64) + bytes.toString('latin1');
}

export function floatField(number: number, value: number): string {
  const bytes = Buffer.alloc(4);
  bytes.writeFloatLE(value);
  return varint(number * 8 + Wire.fixed32) + bytes.toString('latin1');
}

/** A parsed message. A field that is missing, or has another type, reads as 0 or empty. */
export class ProtobufMessage {
  private readonly integers = new Map<number, number>();
  private readonly doubles = new Map<number, number>();
  private readonly texts = new Map<number, string[]>();
  private readonly text: string;
  private at = 0;

  /** @throws {RangeError} When the text is no message. */
  constructor(text: string) {
    this.text = text;
    while (this.at < text.length) {
      const tag = this.varint();
      const [number, wire] = [Math.floor(tag / 8), tag % 8];
      if (wire === Wire.varint) this.integers.set(number, this.varint());
      else if (wire === Wire.fixed32) {
        this.doubles.set(number, Buffer.from(this.take(4), 'latin1').readFloatLE());
      } else if (wire === Wire.fixed64) {
        this.doubles.set(number, Buffer.from(this.take(8), 'latin1').readDoubleLE());
      } else if (wire === Wire.delimited) {
        const texts = this.strings(number);
        texts.push(this.take(this.varint()));
        this.texts.set(number, texts);
      } else throw new RangeError(`a message has the wire type ${wire}`);
    }
  }

  private take(length: number): string {
    if (!(this.at + length <= this.text.length)) throw new RangeError('a message ends early');
    this.at += length;
    return this.text.slice(this.at - length, this.at);
  }

  private varint(): number {
    for (let value = 0, scale = 1; ; scale *= 0x80) {
      const byte = this.take(1).charCodeAt(0);
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
  }

  integer(number: number): number {
    return this.integers.get(number) ?? 0;
  }

  /** Also reads a float. */
  double(number: number): number | undefined {
    return this.doubles.get(number);
  }

  strings(number: number): string[] {
    return this.texts.get(number) ?? [];
  }

  string(number: number): string {
    return this.strings(number).at(-1) ?? '';
  }

  /** Null if the field is missing. */
  message(number: number): ProtobufMessage | null {
    return this.texts.has(number) ? new ProtobufMessage(this.string(number)) : null;
  }
}
