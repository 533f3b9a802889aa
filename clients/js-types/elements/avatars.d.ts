import { TopicElement } from "./topic-element.js";
/** `<presence-avatars>` shows the first users of a topic, and counts the others. */
export declare class PresenceAvatarsElement extends TopicElement {
    #private;
    constructor();
    /** The number of avatars to show, from 1 to 100. Default: 5. */
    get max(): number;
    set max(value: number | undefined);
    /** Whether to omit the page's own user. */
    get excludeSelf(): boolean;
    set excludeSelf(value: boolean);
}
