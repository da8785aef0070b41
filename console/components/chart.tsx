/** A figure with its recent history. The canvas is decoration: the figure, or that under the pointer, is stated as text. */
import { useEffect, useRef, useState } from 'preact/hooks';
import UPlot from 'uplot';
import { duration } from '../data/format.js';
import { dateOfId } from '../data/streams.js';

interface ChartProps<Measure extends string> {
  readonly title: string;
  readonly points: readonly Readonly<Record<NoInfer<Measure> | 'atMs', number>>[];
  /** Each measure, with its label where there are two. */
  readonly series: readonly (readonly [measure: Measure, label?: string])[];
  readonly format: (value: number) => string;
  readonly note?: string | undefined;
  /** The axis ends here, or above the highest value. */
  readonly max?: number;
  /** Ticks are multiples of this. */
  readonly steps?: readonly number[];
  /** For a user's data, which may be of any date and sign: the axes fit the points. */
  readonly isStored?: boolean;
}

const HEIGHT = 104;
const MIN_SPAN_MS = 10_000;

export function Chart<Measure extends string>(props: ChartProps<Measure>) {
  const { format, isStored, note, points, series, title } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot | null>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  useEffect(() => {
    const element = box.current as HTMLDivElement;
    plot.current = new UPlot(optionsOf(props, element, setPointed), [[]], element);
    const resize = () => plot.current?.setSize({ width: element.clientWidth, height: HEIGHT });
    const observer = new ResizeObserver(resize);
    observer.observe(element);
    return () => {
      observer.disconnect();
      plot.current?.destroy();
    };
  }, []);
  useEffect(() => {
    const valuesOf = (measure: Measure) =>
      points.map((point) => (Number.isFinite(point[measure]) ? point[measure] : null));
    plot.current?.setData([
      points.map(({ atMs }) => atMs),
      ...series.map(([one]) => valuesOf(one)),
    ]);
  }, [points]);
  const point = points[pointed ?? points.length - 1];
  const spanMs = Math.max(
    isStored ? 0 : MIN_SPAN_MS,
    (points.at(-1)?.atMs ?? 0) - (points[0]?.atMs ?? 0),
  );
  const time =
    pointed === null || !point
      ? `${isStored ? 'over' : 'last'} ${duration(spanMs)}`
      : isStored
        ? dateOfId(`${point.atMs}`) || `${point.atMs}`
        : new Date(point.atMs).toLocaleTimeString('en-GB');
  return (
    <section class="card chart">
      <div class="chart-head">
        <h2>{title}</h2>
        <span>{time}</span>
      </div>
      <p class="figures">
        {series.map(([measure, label], i) => (
          <span key={measure}>
            {label && <span class={`legend series-${i}`}>{label} </span>}
            <strong>{format(point?.[measure] ?? Number.NaN)}</strong>
          </span>
        ))}
        <span class="muted">{note}</span>
      </p>
      <div class="plot" ref={box} aria-hidden="true" />
    </section>
  );
}

function optionsOf<Measure extends string>(
  props: ChartProps<Measure>,
  element: HTMLElement,
  point: (index: number | null) => void,
) {
  const { format, isStored, max, series, steps } = props;
  // A canvas cannot use variables of CSS, so the style sheet puts the colours into properties of the element.
  const colour = (property: string) => () => getComputedStyle(element).getPropertyValue(property);
  const axis = {
    stroke: colour('color'),
    font: '11px Inter, system-ui, sans-serif',
    ticks: { show: false },
  };
  const top = (highest: number) => max ?? Math.max(highest * 1.15, 4);
  const options: UPlot.Options = {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [8, 0, 8, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { size: 6 } },
    hooks: { setCursor: [({ cursor }) => point(cursor.idx ?? null)] },
    scales: isStored
      ? { x: { time: false } }
      : {
          x: {
            time: false,
            range: (_, first, last) => [Math.min(first, last - MIN_SPAN_MS), last],
          },
          y: { range: (_, __, highest) => [0, top(highest ?? 0)] },
        },
    axes: [
      { show: false },
      {
        ...axis,
        size: 54,
        gap: 6,
        space: 26,
        ...(steps && { incrs: [...steps] }),
        grid: { stroke: colour('border-top-color'), width: 1 },
        values: (_, ticks) => ticks.map(format),
      },
    ],
    series: [
      {},
      ...series.map((_, i) => ({
        stroke: colour(i === 0 ? 'caret-color' : 'outline-color'),
        ...(i === 0 && { fill: colour('column-rule-color') }),
        width: 1.5,
        points: { show: false },
      })),
    ],
  };
  return options;
}
