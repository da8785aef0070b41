/** `hide-user-data-from-log`. */

/** The text of an error reply for the log. It may quote keys and arguments. */
export function errorForLog(
  text: string,
  values: { readonly hideUserDataFromLog: boolean },
): string {
  return values.hideUserDataFromLog ? '*redacted*' : text;
}
