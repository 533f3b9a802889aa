import { createPart, setText } from "./dom.js";
import { formatList, initialsOf, withNames } from "./language.js";
import { page } from "./page.js";
import type { ElementUser } from "./types.js";

/** One user in `presence-avatars`. The initials show until the picture has loaded, and so also if it is broken. */
export class Avatar {
  readonly #initials = createPart("initials");
  readonly #face = createPart("face", {}, this.#initials);
  readonly #badge = createPart("activity");
  readonly element: HTMLElement = createPart("avatar", { role: "img", tabindex: "0" }, this.#face, this.#badge);
  #url: string | undefined;

  update({ name, avatar, activities, color }: ElementUser, locale: string): this {
    const describe = ([shownName]: readonly string[]) => page.settings.strings.activity(shownName!, formatList(activities, locale));
    this.element.ariaLabel = activities.length > 0 ? withNames([name], describe) : name;
    this.element.style.setProperty("--presence-user-color", color);
    this.#badge.hidden = activities.length === 0;
    setText(this.#initials, initialsOf(name, locale));
    if (avatar !== this.#url) {
      this.#load((this.#url = avatar));
    }

    return this;
  }

  #load(url: string | undefined): void {
    this.#face.replaceChildren(this.#initials);
    if (url) {
      const picture = Object.assign(new Image(), { alt: "", part: "picture", referrerPolicy: "no-referrer", draggable: false, src: url });
      const show = () => url === this.#url && picture.complete && picture.naturalWidth > 0 && this.#face.replaceChildren(picture);
      picture.addEventListener("load", show);
      show(); // A cached picture must not flicker after a swap.
    }
  }
}
