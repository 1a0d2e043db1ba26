/** The parts of a page that can hold the focus in place of a control. */
const CONTAINERS = "section, main, [tabindex='-1']";

/**
 * Moves the focus to the nearest container whenever the focused control is removed or disabled, as
 * a link to a folder or Save is once it is used. The browser would drop the focus, and so leave a
 * user of the keyboard or a screen reader without a position.
 */
export function rescueLostFocus(): void {
  let focused: HTMLElement | undefined;
  // A removed element has no ancestors any more, so they are noted when it gets the focus.
  let containers: HTMLElement[] = [];

  addEventListener("focusin", (event) => {
    const path = event.composedPath().filter((target) => target instanceof HTMLElement);
    focused = path[0];
    containers = path.filter((element) => element.matches(CONTAINERS));
  });

  new MutationObserver(() => {
    const isLost = focused !== undefined && (!focused.isConnected || focused.matches(":disabled"));
    const container = containers.find(({ isConnected }) => isConnected);
    if (isLost && container !== undefined) {
      container.tabIndex = -1;
      container.focus({ preventScroll: true });
    }
  }).observe(document.body, { childList: true, subtree: true, attributeFilter: ["disabled"] });
}
