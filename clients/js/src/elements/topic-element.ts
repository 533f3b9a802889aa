import { notAwaited } from "../common/awaited.js";
import { isSet, readFlag, readInteger, readName, readObject, readUser } from "./attributes.js";
import { type Declaration, page } from "./page.js";
import { PresenceElement } from "./presence-element.js";

const IDLE_SECONDS_MAX = 86_400;

/** An element that shows one topic, and can join it. Its properties reflect its attributes. */
export abstract class TopicElement extends PresenceElement {
  /** @internal */
  constructor(styles: string, ...attributes: string[]) {
    super(styles, ["topic", "join", "user", "meta", "idle-after", ...attributes]);
  }

  /** The topic to show, such as `ticket:7`. Only `presence-status` works without one. */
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
    const mistake = notAwaited(value, "meta");
    if (mistake) {
      page.log.errorOnce(mistake);
    }

    this.reflect("meta", value && (typeof value === "string" ? value : JSON.stringify(value)));
  }

  /** With `join`, the seconds without input after which the user is away, from 1 to 86,400. Default: never. */
  get idleAfter(): number | undefined {
    return Number(this.getAttribute("idle-after")) || undefined;
  }

  set idleAfter(value: number | undefined) {
    this.reflect("idle-after", value);
  }

  /** @internal */
  protected readAttributes(): Declaration {
    const membership = {
      topic: readName(this, "topic", "topic"),
      join: readFlag(this, "join"),
      meta: readObject(this, "meta"),
      idleAfterSeconds: readInteger(this, "idle-after", IDLE_SECONDS_MAX, "whole seconds"),
    };
    if (membership.idleAfterSeconds && !this.hasAttribute("join")) {
      page.log.errorOnce(new TypeError(`The attribute idle-after on <${this.localName}> has no effect without join.`));
    }

    return { membership, user: readUser(this, "user") };
  }
}
