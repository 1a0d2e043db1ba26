// A click in the editor often changes which control is under the pointer. The second click of a
// double click would then answer a question unread, or land on "Discard changes".

const CONTROLS = ".editor :is(button, a, label, summary)";

/** Not every device counts clicks, so two at the same place within this time are a double click. */
const DOUBLE_CLICK_MS = 500;

/** Unlike a mouse, a finger does not hit the same pixel twice. */
const TAP_DRIFT_PX = 24;

/** Keeps a repeated click from any control of the editor but the one that the first has hit. */
export function guardDoubleClicks(): void {
  let last: { event: MouseEvent; control: Element | null } | undefined;

  function guard(event: MouseEvent): void {
    const control = (event.target as Element).closest(CONTROLS);

    if (control !== null && last && control !== last.control && repeats(event, last.event)) {
      event.preventDefault();
      event.stopPropagation();
      // Measure the next click from this one, or a third tap would get through.
      last.event = event;
    } else if (event.type === "click") {
      last = { event, control };
    }
  }

  // Guard the press too. It would focus the control, which the next Space or Enter then activates.
  addEventListener("mousedown", guard, { capture: true });
  addEventListener("click", guard, { capture: true });
}

/** `detail` is the click count, which is 0 for a click that comes from the keyboard. */
function repeats({ detail, x, y, timeStamp }: MouseEvent, last: MouseEvent): boolean {
  const isSoon = timeStamp - last.timeStamp < DOUBLE_CLICK_MS;
  const isNear = Math.hypot(x - last.x, y - last.y) <= TAP_DRIFT_PX;
  return detail > 1 || (detail === 1 && isSoon && isNear);
}
