import { PresenceElement } from "./presence-element.js";
/** An element that shows one topic, and can join it. Its properties reflect its attributes. */
export declare abstract class TopicElement extends PresenceElement {
    /** The topic to show, such as `ticket:7`. Only `presence-status` works without one. */
    get topic(): string;
    set topic(value: string);
    /** Whether the page's user is listed in the topic. Otherwise the element only watches. */
    get join(): boolean;
    set join(value: boolean);
    /** The meta to join with, as JSON. You can also assign an object. */
    get meta(): string | null;
    set meta(value: object | string | null | undefined);
    /** With `join`, the seconds without input after which the user is away, from 1 to 86,400. Default: never. */
    get idleAfter(): number | undefined;
    set idleAfter(value: number | undefined);
}
