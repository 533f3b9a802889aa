import { isSet, readFlag, readName, readObject, readUser } from "./attributes.js";
import type { Declaration } from "./page.js";
import { PresenceElement } from "./presence-element.js";

/** An element that shows one topic, and can join it. Its properties reflect its attributes. */
export abstract class TopicElement extends PresenceElement {
  /** @internal */
  constructor(styles: string, ...attributes: string[]) {
    super(styles, ["topic", "join", "user", "meta", ...attributes]);
  }

  get topic(): string {
    return this.getAttribute("topic") ?? "";
  }

  set topic(value: string) {
    this.reflect("topic", value);
  }

  /** Whether the page's user is listed in the topic. Otherwise the element only watches. */
  get join(): boolean {
    return isSet(this, "join");
  }

  set join(value: boolean) {
    this.reflect("join", value);
  }

  /** The meta to join with, as JSON. You can also assign an object. */
  get meta(): string | null {
    return this.getAttribute("meta");
  }

  set meta(value: object | string | null | undefined) {
    this.reflect("meta", value && (typeof value === "string" ? value : JSON.stringify(value)));
  }

  /** @internal */
  protected readAttributes(): Declaration {
    const membership = { topic: readName(this, "topic", "topic"), join: readFlag(this, "join"), meta: readObject(this, "meta") };
    return { membership, user: readUser(this, "user") };
  }
}
