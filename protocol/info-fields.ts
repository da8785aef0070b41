/** Reads the text of INFO and CLUSTER INFO. */

export type InfoFields = ReadonlyMap<string, string>;

/** The lines `name:value`, by name. */
export function infoFields(text: string): InfoFields {
  const fields = new Map<string, string>();
  for (const line of text.split('\r\n')) {
    // A script can reply with an error code that has a colon.
    const colon = line.startsWith('errorstat_') ? line.lastIndexOf(':') : line.indexOf(':');
    if (colon > 0) fields.set(line.slice(0, colon), line.slice(colon + 1));
  }
  return fields;
}

export type InfoRecord = Readonly<Record<string, string | undefined>>;

/**
 * The fields with values like `calls=3,usec=20`.
 *
 * @param name - Matches their names. Its first group is returned with each.
 */
export function infoRecords(fields: InfoFields, name: RegExp): [string, InfoRecord][] {
  const records: [string, InfoRecord][] = [];
  for (const [field, value] of fields) {
    const found = name.exec(field)?.[1];
    if (found === undefined) continue;
    records.push([found, Object.fromEntries(value.split(',').map((pair) => pair.split('=')))]);
  }
  return records;
}
