import { PresenceAvatarsElement } from "./elements/avatars.js";
import { PresenceCursorsElement } from "./elements/cursors.js";
import { page } from "./elements/page.js";
import { PresenceStatusElement } from "./elements/status.js";
import type { ElementOptions, PresenceChange } from "./elements/types.js";
import { PresenceTypingElement } from "./elements/typing.js";

export type { ElementOptions, ElementState, ElementStrings, ElementUser, PresenceChange } from "./elements/types.js";
export type { PresenceAvatarsElement, PresenceCursorsElement, PresenceStatusElement, PresenceTypingElement };

/** Changes the given options for all elements of the page. Throws a `TypeError` for an unknown or invalid one. */
export function configure(options: ElementOptions): void {
  page.configure(options);
}

const ELEMENTS = {
  "presence-avatars": PresenceAvatarsElement,
  "presence-cursors": PresenceCursorsElement,
  "presence-status": PresenceStatusElement,
  "presence-typing": PresenceTypingElement,
};

// A server has no registry, and a page can load this script twice.
for (const [name, element] of Object.entries(ELEMENTS)) {
  if (globalThis.customElements && !customElements.get(name)) {
    customElements.define(name, element);
  }
}

declare global {
  interface HTMLElementTagNameMap {
    "presence-avatars": PresenceAvatarsElement;
    "presence-cursors": PresenceCursorsElement;
    "presence-status": PresenceStatusElement;
    "presence-typing": PresenceTypingElement;
  }

  interface GlobalEventHandlersEventMap {
    "presence-change": CustomEvent<PresenceChange>;
  }
}

type CommonProps = { user?: string | undefined; "onpresence-change"?: (event: CustomEvent<PresenceChange>) => void };
type TopicProps = CommonProps & {
  topic: string;
  join?: boolean | undefined;
  meta?: object | string | undefined;
  "idle-after"?: number | string | undefined;
};
type AvatarsProps = TopicProps & { max?: number | string; "exclude-self"?: boolean; overflow?: "list" | "count" | undefined };

declare module "react" {
  // TypeScript rejects React's unqualified names here (TS4081). The directive is a doc comment, so that the declarations keep it.
  /** @ts-ignore A project without React cannot resolve the imports. */
  type PresenceElementProps<T> = import("react").HTMLAttributes<T> & import("react").RefAttributes<T>;

  namespace JSX {
    interface IntrinsicElements {
      "presence-avatars": PresenceElementProps<PresenceAvatarsElement> & AvatarsProps;
      "presence-cursors": PresenceElementProps<PresenceCursorsElement> & TopicProps & { anchored?: boolean | undefined };
      "presence-status": PresenceElementProps<PresenceStatusElement> & Partial<TopicProps> & { user: string; viewer?: string };
      "presence-typing": PresenceElementProps<PresenceTypingElement> & TopicProps & { for?: string };
    }
  }
}
