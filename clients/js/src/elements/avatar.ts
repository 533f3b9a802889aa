import { createPart, setAttributes, setText } from "./dom.js";
import { formatList, initialsOf, withNames } from "./language.js";
import { page } from "./page.js";
import type { ElementUser } from "./types.js";

// Away is a crescent, and busy has a bar, so that they do not differ by color alone. The elements set --mark to the shape's size.
export const STATUS_SHAPES = `
  .away { box-shadow: inset calc(var(--mark) * -.3) calc(var(--mark) * -.2) var(--presence-away-color, #b7791f) }
  .busy { background: linear-gradient(#fff 0 0) center / 64% 22% no-repeat var(--presence-busy-color, #dc2626) }`;

// The badges are centered, because avatars overlap at their sides. Each has a gap cut out of the face, which fits any color or picture.
// Their transition is invisible. Its event reports that the page has moved or hidden a badge.
export const AVATAR_STYLES = `
  .face {
    display: flex; align-items: center; justify-content: center; width: var(--size); height: var(--size); overflow: hidden;
    border-radius: inherit; background: var(--presence-user-color); color: #fff; forced-color-adjust: none;
    --seam: initial; --top: initial; --bottom: initial; mask: var(--seam);
    --gap: #0000 calc(var(--size) * .156 + 1.5px), #000 calc(var(--size) * .156 + 2.25px);
  }
  img { width: 100%; height: 100%; object-fit: cover }
  [part~=away] .face { background: color-mix(in srgb, var(--presence-user-color) 22%, #0000); color: inherit; forced-color-adjust: auto }
  [part~=away] img { opacity: .45 }
  .activity, .status {
    --mark: calc(var(--size) * .3125); position: absolute; left: calc(50% - var(--mark) / 2); width: var(--mark); height: var(--mark);
    border-radius: 50%; forced-color-adjust: none;
    transition: 1ms allow-discrete; transition-property: inset, margin, translate, transform, opacity, visibility;
  }
  .activity { bottom: -6%; background: var(--presence-activity-color, #f59e0b) }
  .status { top: -6% }
  .top-gap { --top: radial-gradient(circle at 50% 9.6%, var(--gap)) }
  .bottom-gap { --bottom: radial-gradient(circle at 50% 90.4%, var(--gap)) }
  .top-gap, .bottom-gap {
    --all: linear-gradient(#000 0 0); mask: var(--seam, var(--all)), var(--top, var(--all)), var(--bottom, var(--all));
    mask-composite: intersect;
  }
  ${STATUS_SHAPES}`;

/** Such as "Ann is editing", or only the name. */
export function describeActivity({ name, activities }: ElementUser, locale: string): string {
  const describe = ([shownName]: readonly string[]) => page.settings.strings.activity(shownName!, formatList(activities, locale));
  return activities.length > 0 ? withNames([name], describe) : name;
}

/** One user in `presence-avatars`. The initials show until the picture has loaded, and so also if it is broken. */
export class Avatar {
  readonly #initials = createPart("initials");
  readonly #face = createPart("face", {}, this.#initials);
  readonly #badge = createPart("activity");
  readonly #status = createPart("status");
  readonly element: HTMLElement;
  #url: string | undefined;

  constructor(attributes: Record<string, string>) {
    this.element = createPart("avatar", attributes, this.#face, this.#badge, this.#status);
    this.element.addEventListener("transitionend", this.#cutGaps);

    // Test environments such as jsdom have no ResizeObserver.
    const resizes = typeof ResizeObserver === "undefined" ? undefined : new ResizeObserver(this.#cutGaps);
    [this.#badge, this.#status].forEach(badge => resizes?.observe(badge));
  }

  update(user: ElementUser, locale: string): this {
    const { name, avatar, activities, color, status } = user;
    const [{ strings }, label] = [page.settings, describeActivity(user, locale)];
    setAttributes(this.element, {
      "aria-label": status ? strings.withStatus(label, strings[status]) : label,
      "part": status ? `avatar ${status}` : "avatar",
    });
    this.#status.className = `status ${status ?? ""}`;
    this.#status.hidden = !status;
    this.element.style.setProperty("--presence-user-color", color);
    this.#badge.hidden = activities.length === 0;
    setText(this.#initials, initialsOf(name, locale));
    if (avatar !== this.#url) {
      this.#load((this.#url = avatar));
    }

    return this;
  }

  /** A gap would be a hole, unless its badge has the default place and size. */
  readonly #cutGaps = (): void => {
    const face = this.#face.getBoundingClientRect();
    const isAt = (badge: Element, top: number) => {
      const [{ x, y, width }, { opacity, visibility }] = [badge.getBoundingClientRect(), getComputedStyle(badge)];
      const deviation = Math.hypot((x - face.x) / face.width - 0.344, (y - face.y) / face.height - top, width / face.width - 0.3125);
      return deviation < 0.04 && opacity !== "0" && visibility === "visible";
    };
    this.#face.classList.toggle("top-gap", isAt(this.#status, -0.06));
    this.#face.classList.toggle("bottom-gap", isAt(this.#badge, 0.7475));
  };

  #load(url: string | undefined): void {
    this.#face.replaceChildren(this.#initials);
    if (url) {
      const picture = Object.assign(new Image(), { alt: "", part: "picture", referrerPolicy: "no-referrer", draggable: false, src: url });
      const show = () => url === this.#url && this.#face.replaceChildren(picture);
      picture.addEventListener("load", show);
      if (picture.complete && picture.naturalWidth > 0) {
        show(); // A cached picture must not flicker after a swap.
      }
    }
  }
}
