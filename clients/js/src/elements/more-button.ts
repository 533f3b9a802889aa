import { describeActivity } from "./avatar.js";
import { consume, createPart, setAttributes, setText } from "./dom.js";
import { formatList } from "./language.js";
import { page } from "./page.js";
import type { ElementUser } from "./types.js";

/** The "+12" after the avatars. It is a plain label if the server does not allow the list. */
export class MoreButton {
  readonly #count = createPart("count");
  readonly #badge = createPart("activity");
  readonly element: HTMLElement = createPart("more", {}, this.#count, this.#badge);

  constructor(pressed: () => void) {
    const press = (event: Event) => {
      if (this.element.matches("[role=button]")) {
        consume(event);
        pressed();
      }
    };
    this.element.addEventListener("click", press);
    this.element.addEventListener("keydown", event => ["Enter", " "].includes(event.key) && press(event));
  }

  /** @param active The counted users whose activity is shown. */
  update(count: number, active: readonly ElementUser[], canOpen: boolean, locale: string): this {
    const [{ strings }, number] = [page.settings, count.toLocaleString(locale)];
    const [label, activities] = [strings.moreLabel(number, count), active.map(user => describeActivity(user, locale))];
    this.#badge.hidden = active.length === 0;
    setText(this.#count, strings.more(number, count));
    setAttributes(this.element, {
      "role": canOpen ? "button" : "img",
      "aria-label": active.length > 0 ? strings.moreActivity(label, formatList(activities, locale)) : label,
      "aria-haspopup": canOpen ? "dialog" : undefined,
      "aria-expanded": canOpen ? (this.element.getAttribute("aria-expanded") ?? "false") : undefined,
    });
    return this;
  }
}
