/** The answer to an HTTP request, as a value. */

export interface HttpResponse {
  readonly status: number;
  readonly body: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** One line of plain text. It never repeats anything from the request. */
export function plain(
  status: number,
  line: string,
  headers: HttpResponse['headers'] = {},
): HttpResponse {
  return { status, body: `${line}\n`, headers };
}
