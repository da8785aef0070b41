import { useEffect, useState } from 'preact/hooks';
import { filterOf, type ScanFilter } from '../data/filter.js';

const TYPING_PAUSE_MS = 250;

/** Reports its text when the user pauses. */
export function FilterInput(props: {
  label: string;
  placeholder: string;
  onChange(filter: ScanFilter, text: string): void;
}) {
  const [text, setText] = useState<string | null>(null);
  useEffect(() => {
    if (text === null) return;
    const timer = setTimeout(() => props.onChange(filterOf(text), text), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return (
    <input
      type="search"
      aria-label={props.label}
      placeholder={props.placeholder}
      spellcheck={false}
      onInput={({ currentTarget }) => setText(currentTarget.value)}
    />
  );
}
