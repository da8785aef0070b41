/** The bar at the top of every page. */
import type { ComponentChildren as Children } from 'preact';
import { Brand, IconButton } from './icons.js';

const THEME = 'valkey-ts theme';

/** A browser may refuse storage, as for a file. The theme then lasts until the page is closed. */
function withStorage(use: (storage: Storage) => void): void {
  try {
    use(localStorage);
  } catch {}
}

export function restoreTheme(): void {
  withStorage((storage) => {
    document.documentElement.dataset.theme = storage.getItem(THEME) ?? '';
  });
}

function switchTheme(): void {
  const { dataset } = document.documentElement;
  const ofSystem = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
  const other = (dataset.theme || ofSystem) === 'dark' ? 'light' : 'dark';
  dataset.theme = other === ofSystem ? '' : other;
  withStorage((storage) => storage.setItem(THEME, dataset.theme ?? ''));
}

export function TopBar({ tabs, children }: { tabs?: Children; children?: Children }) {
  return (
    <header class="top">
      <Brand />
      {tabs}
      <div class="tools">
        {children}
        <IconButton
          icon="theme"
          label="Switch between light and dark themes"
          onClick={switchTheme}
        />
      </div>
    </header>
  );
}
