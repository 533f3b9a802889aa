import { coalesce } from "../common/coalesce.js";
import type { TopicMessage } from "../common/types.js";
import { styleSheetOf } from "./dom.js";
import { DrawingHold } from "./drawing-hold.js";
import { localeOf } from "./language.js";
import { type Declaration, page } from "./page.js";
import type { Reader } from "./reader.js";
import type { SharedConnection } from "./shared-connection.js";
import type { ElementState, ElementUser, PresenceChange } from "./types.js";

/** What an active element shows. @internal */
export interface Content extends Omit<PresenceChange, "state" | "error"> {
  /** Whatever else the drawing depends on. A change of its JSON causes a render, but no event. */
  unreported?: unknown;
}

const LOADING: PresenceChange = { state: "loading", error: undefined, users: [], count: 0 };
const ALL_ATTRIBUTES = ["topic", "join", "user", "meta", "idle-after", "max", "exclude-self", "overflow", "for", "viewer", "anchored"];
const STYLES = ":host([hidden]) { display: none } * { box-sizing: border-box }";

// Lets a server import the elements while it renders a page.
const Base: typeof HTMLElement = globalThis.HTMLElement ?? Object;

/**
 * What all presence elements have. They never change their own attributes or children, which a morph or a framework would undo.
 * @fires {CustomEvent<PresenceChange>} presence-change - The state or the users have changed.
 */
export abstract class PresenceElement extends Base {
  static readonly observedAttributes: readonly string[] = [...ALL_ATTRIBUTES, "lang", "hidden"];

  /** @internal */
  protected readonly root: ShadowRoot = this.attachShadow({ mode: "open" });
  readonly #states = CSS.supports("selector(:state(active))") ? (this.attachInternals().states as unknown as Set<string>) : undefined;
  readonly #attributes: readonly string[];
  readonly #hold = new DrawingHold(page.scheduleUpdate);
  #shown = LOADING;
  #shownJson = toJson(LOADING);
  #renderedWith: { settings?: object; json?: string } = {};

  /** @internal */
  constructor(styles: string, attributes: readonly string[]) {
    super();
    this.#attributes = attributes;
    this.root.adoptedStyleSheets = [STYLES, styles].map(styleSheetOf);
    this.#states?.add(this.state);
  }

  /** Also available in CSS, as in `presence-avatars:state(disconnected)`. */
  get state(): ElementState {
    return this.#shown.state;
  }

  /** Why the state is `disconnected`, `rejected` or `invalid`. */
  get error(): PresenceChange["error"] {
    return this.#shown.error;
  }

  /** The users that the element shows. */
  get users(): readonly ElementUser[] {
    return this.#shown.users;
  }

  /** The number of users, including those that `presence-avatars` only counts. */
  get count(): number {
    return this.#shown.count;
  }

  /** The key of the page's user or, for `presence-status`, of the user to show. */
  get user(): string | null {
    return this.getAttribute("user");
  }

  set user(value: string | null | undefined) {
    this.reflect("user", value);
  }

  /** @internal */
  connectedCallback(): void {
    // A property that was set before this script loaded hides our setter.
    for (const name of this.#attributes.map(attribute => attribute.replace(/-(.)/, (_, letter: string) => letter.toUpperCase()))) {
      if (Object.hasOwn(this, name)) {
        const value: unknown = Reflect.get(this, name);
        Reflect.deleteProperty(this, name);
        Reflect.set(this, name, value);
      }
    }

    this.#register();
  }

  /** @internal */
  disconnectedCallback(): void {
    this.#register();
  }

  /** @internal */
  attributeChangedCallback(_name: string, previous: string | null, value: string | null): void {
    if (value !== previous) {
      this.#register();
    }
  }

  /** Reads the attributes, and throws if one is invalid. @internal */
  protected abstract readAttributes(): Declaration;

  /** @internal */
  protected abstract read(reader: Reader): Content;

  /** @internal */
  protected abstract render(shown: PresenceChange, locale: string): void;

  /** @internal */
  protected receive(_message: TopicMessage): void {}

  /** @internal */
  protected reflect(attribute: string, value: string | number | boolean | null | undefined): void {
    if (value === undefined || value === null || value === false) {
      this.removeAttribute(attribute);
    } else {
      this.setAttribute(attribute, value === true ? "" : String(value));
    }
  }

  // In a microtask, because a framework sets attributes one by one, and a morph moves an element by removing it.
  readonly #register = coalesce(() => {
    if (!this.isConnected) {
      page.remove(this);
      this.#show(LOADING);
      return;
    }

    try {
      this.#rejectUnsupportedAttributes();
      const declared = this.readAttributes();
      page.put(this, { ...declared, update: this.#update.bind(this), receive: message => this.receive(message) });
    } catch (error) {
      page.remove(this);
      page.log.errorOnce(error as Error);
      this.#show({ ...LOADING, state: "invalid", error: error as Error });
    }
  });

  #rejectUnsupportedAttributes(): void {
    const name = ALL_ATTRIBUTES.find(each => this.hasAttribute(each) && !this.#attributes.includes(each));
    if (name) {
      throw new TypeError(`<${this.localName}> does not support the attribute ${name}. Expected only: ${this.#attributes.join(", ")}.`);
    }
  }

  #update(reader: Reader | undefined, connection: SharedConnection | undefined, connectionError: PresenceChange["error"]): void {
    const content = reader && this.read(reader);
    const error = connectionError ?? reader?.error;
    if (error) {
      const isDenied = !connectionError || ["Unauthenticated", "Forbidden", "Banned"].includes(connectionError.code ?? "");
      this.#show({ ...LOADING, state: isDenied ? "rejected" : "disconnected", error }, connection);
    } else {
      this.#show(content && !reader.isLoading ? { ...content, state: "active", error } : LOADING, connection);
    }
  }

  #show({ unreported, ...next }: PresenceChange & Content, connection?: SharedConnection): void {
    const [json, locale] = [toJson(next), localeOf(this)];
    const hasChanged = json !== this.#shownJson;
    if (next.state !== this.state) {
      this.#states?.clear();
      this.#states?.add(next.state);
    }

    [this.#shown, this.#shownJson] = [next, json];
    const isHeld = this.#hold.update(next.state, connection, JSON.stringify([this.getAttribute("topic"), this.user]));
    const inputs = { json: json + JSON.stringify([locale, unreported]), settings: page.settings };
    if (!isHeld && (hasChanged || inputs.json !== this.#renderedWith.json || inputs.settings !== this.#renderedWith.settings)) {
      this.#renderedWith = inputs;
      page.log.guard(() => this.render(next, locale));
    }

    if (hasChanged && this.isConnected) {
      this.dispatchEvent(new CustomEvent("presence-change", { detail: next, bubbles: true, composed: true }));
    }
  }
}

const toJson = (change: PresenceChange): string => JSON.stringify({ ...change, error: change.error?.message });
