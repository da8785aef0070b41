import { linkTo } from './hooks.js';

/** Chooses the database of a page, and with it that of the command line. @param others - Those that have keys. */
export function DatabaseChoice(props: { page: string; db: number; others: Iterable<number> }) {
  const { db, others, page } = props;
  return (
    <select
      aria-label="Database"
      value={db}
      onChange={({ currentTarget }) => location.assign(linkTo(page, currentTarget.value))}
    >
      {[...new Set([db, ...others])]
        .sort((a, b) => a - b)
        .map((one) => (
          <option key={one} value={one}>
            db{one}
          </option>
        ))}
    </select>
  );
}
