/** The samples of one scrape, grouped as Prometheus wants them. */

export type MetricType = 'counter' | 'gauge' | 'histogram' | 'summary';
export type Labels = Readonly<Record<string, string | number | undefined>>;

interface Sample {
  readonly metricName: string;
  readonly labels: Labels;
  readonly value: number;
}

/** A metric in the form that the registry of Prometheus' client takes. Its own classes cannot be given finished counts. */
export class Family {
  readonly name: string;
  private readonly type: MetricType;
  private readonly help: string;
  /** By name and labels: Prometheus rejects a series that comes twice, as two replicas behind one address would. */
  private readonly samples = new Map<string, Sample>();

  constructor(name: string, type: MetricType, help: string) {
    this.name = name;
    this.type = type;
    this.help = help;
  }

  /**
   * @param value - Undefined adds nothing: a server has only the fields of its role.
   * @param labels - Their values are byte strings.
   * @param suffix - `_bucket`, `_sum` or `_count`.
   */
  add(value: number | string | boolean | undefined, labels: Labels = {}, suffix = ''): void {
    if (value === undefined) return;
    const texts = Object.entries(labels).map(([name, text = '']) => [name, utf8(`${text}`)]);
    const sample = { metricName: this.name + suffix, labels: Object.fromEntries(texts) };
    this.samples.set(`${suffix} ${texts.join()}`, { ...sample, value: Number(value) });
  }

  get isEmpty(): boolean {
    return this.samples.size === 0;
  }

  get() {
    return { name: this.name, type: this.type, help: this.help, values: this.samples.values() };
  }
}

const utf8 = (bytes: string) =>
  /[\x80-\xff]/.test(bytes) ? Buffer.from(bytes, 'latin1').toString() : bytes;

export class Families {
  private readonly byName = new Map<string, Family>();

  /** @param name - Without `redis_`. */
  gauge(name: string, help: string): Family {
    return this.of(`redis_${name}`, 'gauge', help);
  }

  /** @param name - Without `redis_`. */
  counter(name: string, help: string): Family {
    return this.of(`redis_${name}`, 'counter', help);
  }

  of(name: string, type: MetricType, help: string): Family {
    return this.byName.getOrInsertComputed(name, () => new Family(name, type, help));
  }

  /** The families that have samples. */
  get all(): Family[] {
    return [...this.byName.values()].filter(({ isEmpty }) => !isEmpty);
  }
}
