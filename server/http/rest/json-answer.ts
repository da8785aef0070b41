/** Writes replies as the JSON of Upstash's REST API: `{"result": …}` or `{"error": …}` for each command. */
import { StringDecoder } from 'node:string_decoder';
import { GrowingBytes } from '../../../protocol/bytes/growing-bytes.js';
import { Kind, type ReplyVisitor } from './reply-scanner.js';

/** Long strings are encoded in pieces of this size, a multiple of the three bytes of base64. */
const PIECE_BYTES = 48 * 1024;

export class JsonAnswer implements ReplyVisitor {
  readonly out = new GrowingBytes(256);
  private readonly isBase64: boolean;
  private readonly itemDepth: number;

  /** @param itemDepth - Where the replies of commands are: 0, or 1 within the reply of EXEC. */
  constructor(isBase64: boolean, itemDepth: number) {
    this.isBase64 = isBase64;
    this.itemDepth = itemDepth;
  }

  begin(kind: number, text: Buffer, depth: number, index: number): void {
    const { out } = this;
    const isItem = depth === this.itemDepth;
    if (depth < this.itemDepth) return;
    if (index > 0) out.text(',');
    if (kind === Kind.error) {
      out.text('{"error":');
      this.string(text, false);
      return;
    }
    if (isItem) out.text('{"result":');
    if (kind === Kind.array) out.text('[');
    else if (kind === Kind.nil) out.text('null');
    else if (kind === Kind.integer) out.copy(text, 0, text.length);
    // Clients decode an OK within an array like any other string.
    else if (isItem && kind === Kind.status && `${text}` === 'OK') out.text('"OK"');
    else this.string(text, this.isBase64);
  }

  finish(kind: number, depth: number): void {
    if (depth < this.itemDepth) return;
    if (kind === Kind.array) this.out.text(']');
    if (kind === Kind.error || depth === this.itemDepth) this.out.text('}');
  }

  /** Writes a JSON string, in which bytes that are not UTF-8 become U+FFFD. */
  private string(text: Buffer, isBase64: boolean): void {
    const { out } = this;
    if (text.length <= PIECE_BYTES) {
      if (isBase64) out.text(`"${text.toString('base64')}"`);
      else out.utf8(JSON.stringify(text.toString()));
      return;
    }
    const decoder = new StringDecoder(isBase64 ? 'base64' : 'utf8');
    const add = (piece: string) => out.utf8(JSON.stringify(piece).slice(1, -1));
    out.text('"');
    for (let at = 0; at < text.length; at += PIECE_BYTES) {
      add(decoder.write(text.subarray(at, at + PIECE_BYTES)));
    }
    add(decoder.end());
    out.text('"');
  }
}
