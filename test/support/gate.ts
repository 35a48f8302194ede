/** Pauses code at `pass()` until the test calls `open()`. `entered` resolves when the first caller arrives. */
export class Gate {
  #resolveEntered!: () => void;
  #resolveOpened!: () => void;
  readonly entered = new Promise<void>((resolve) => (this.#resolveEntered = resolve));
  readonly opened = new Promise<void>((resolve) => (this.#resolveOpened = resolve));

  async pass(): Promise<void> {
    this.#resolveEntered();
    await this.opened;
  }

  open(): void {
    this.#resolveOpened();
  }
}
