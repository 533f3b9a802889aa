import { TopicElement } from "./topic-element.js";
/** `<presence-cursors>` shows the pointers of a topic's other users over its content. With `join`, it shares this user's. */
export declare class PresenceCursorsElement extends TopicElement {
    #private;
    constructor();
}
