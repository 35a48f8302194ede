const STORAGE_KEY = 'nestjs-locked:theme';

/** The page follows the system's theme until the user presses the button. */
export function setUpTheme(button: HTMLElement): void {
  const { dataset } = document.documentElement;
  const saved = withStorage(() => localStorage.getItem(STORAGE_KEY));
  if (saved) dataset['theme'] = saved;
  button.addEventListener('click', () => {
    const current = dataset['theme'] ?? (matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light');
    const next = current === 'dark' ? 'light' : 'dark';
    dataset['theme'] = next;
    withStorage(() => localStorage.setItem(STORAGE_KEY, next));
  });
}

/** A browser that blocks site data throws on `localStorage`. The theme then lasts until the page is reloaded. */
function withStorage<T>(access: () => T): T | undefined {
  try {
    return access();
  } catch {
    return undefined;
  }
}
