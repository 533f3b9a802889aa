// The user list: one row for each key, up to ROWS_MAX rows.

import { counted, element, nodeMark, number, painter } from './painting.js';
import { nameOf } from './roster.js';
import { statusFieldsOf, statusOf } from './status.js';

const ROWS_MAX = 200;
const METAS_MAX = 4;
const EXTRA_CHARACTERS_MAX = 120;
const PAINT_GAP_MS = 100;
const PROTOCOL_FIELDS = ['phx_ref', 'phx_ref_prev', 'phx_node'];

const isMotionReduced = matchMedia('(prefers-reduced-motion: reduce)');

export class PeopleView {
    #list = document.getElementById('people');
    #note = document.getElementById('people-note');
    #count = document.getElementById('room-count');
    #find = document.getElementById('find');
    #findField = document.getElementById('find-field');
    #rows = new Map();
    #fresh = new Set();
    #roster = null;
    #ownKey = null;

    /** Schedules a render. Calls are batched. */
    changed = painter(() => this.#paint(), PAINT_GAP_MS);

    constructor() {
        this.#find.addEventListener('input', this.changed);
    }

    /** Replaces the whole list; null while it is loading. */
    showRoster(roster) {
        this.#roster = roster;
        this.#fresh.clear();
        this.changed();
    }

    showOwn(key) {
        this.#ownKey = key;
        this.changed();
    }

    /** Highlights a row briefly. */
    touch(key) {
        this.#fresh.add(key);
        this.changed();
    }

    #paint() {
        const roster = this.#roster;
        const wanted = this.#find.value.trim().toLowerCase();
        const keys = roster ? this.#chosen(roster, wanted) : [];
        const shown = keys.slice(0, ROWS_MAX);
        this.#placeRows(shown, roster);
        this.#fresh.clear();

        const people = roster?.size ?? 0;
        this.#findField.hidden = people <= ROWS_MAX && !wanted;
        this.#count.textContent = roster
            ? `${counted(people, 'user', 'users')}, ${counted(roster.metaCount, 'device', 'devices')}`
            : '';
        this.#note.textContent = noteFor(roster, wanted, shown.length, keys.length);
    }

    /** The user's own key first, then the others in order. */
    #chosen(roster, wanted) {
        const keys = wanted ? roster.keys.filter(key => matches(key, roster.metasOf(key), wanted)) : roster.keys;
        const own = this.#ownKey;
        return own !== null && keys.includes(own) ? [own, ...keys.filter(key => key !== own)] : keys;
    }

    #placeRows(keys, roster) {
        const unused = new Map(this.#rows);
        let next = this.#list.firstElementChild;
        for (const key of keys) {
            const row = this.#rowFor(key, roster.metasOf(key));
            unused.delete(key);
            if (row === next) {
                next = next.nextElementSibling;
            } else {
                this.#list.insertBefore(row, next);
            }
        }

        for (const [key, row] of unused) {
            row.element.remove();
            this.#rows.delete(key);
        }
    }

    #rowFor(key, metas) {
        const row = this.#rows.get(key) ?? { element: element('li', 'person'), painted: '' };
        this.#rows.set(key, row);
        const isOwn = key === this.#ownKey;
        const painted = JSON.stringify([isOwn, metas]);
        if (row.painted !== painted) {
            row.painted = painted;
            row.element.replaceChildren(...personContent(key, metas, isOwn));
        }

        if (this.#fresh.has(key) && !isMotionReduced.matches) {
            row.element.animate([{ backgroundColor: 'var(--fresh)' }, { backgroundColor: 'transparent' }], 1500);
        }

        return row.element;
    }
}

function noteFor(roster, wanted, shown, found) {
    if (!roster) {
        return 'Loading…';
    }

    if (found === 0) {
        return wanted ? 'No users match.' : 'This room is empty. Join it, or open this page in a second window.';
    }

    return shown < found ? `Showing the first ${number(shown)} of ${number(found)} users.` : '';
}

const matches = (key, metas, wanted) => key.toLowerCase().includes(wanted) || nameOf(key, metas).toLowerCase().includes(wanted);

function personContent(key, metas, isOwn) {
    const name = nameOf(key, metas);
    const avatar = element('span', 'avatar', [...name][0]?.toUpperCase() ?? '?');
    avatar.setAttribute('aria-hidden', 'true');
    avatar.style.setProperty('--hue', hueOf(key));
    const title = element('p', 'who', element('strong', '', element('bdi', '', name)));
    if (name !== key) {
        title.append(element('bdi', 'muted', key));
    }

    if (isOwn) {
        title.append(element('span', 'tag', 'you'));
    }

    const devices = element('ul', 'metas', ...metas.slice(0, METAS_MAX).map(metaContent));
    if (metas.length > METAS_MAX) {
        devices.append(element('li', 'muted', `and ${number(metas.length - METAS_MAX)} more`));
    }

    return [avatar, element('div', 'about', title, devices)];
}

function metaContent(meta) {
    const line = element('li', 'meta');
    const status = statusOf(meta);
    if (status) {
        line.append(element('span', 'state', element('i', `dot ${status}`), status));
    }

    if (typeof meta.device === 'string' && meta.device !== '') {
        line.append(element('span', 'device', meta.device));
    }

    const extra = extraOf(meta);
    if (extra) {
        line.append(element('code', 'extra', extra));
    }

    if (meta.phx_node) {
        line.append(element('span', 'at mono', nodeMark(meta.phx_node), meta.phx_node));
    }

    return line;
}

/** The fields of a meta that this page did not set, such as those of a backend. */
function extraOf(meta) {
    const known = ['name', 'device', ...PROTOCOL_FIELDS, ...statusFieldsOf(meta)];
    const rest = Object.entries(meta).filter(([member]) => !known.includes(member));
    const text = rest.map(([member, value]) => `${member}: ${typeof value === 'string' ? value : JSON.stringify(value)}`).join(', ');
    return text.length > EXTRA_CHARACTERS_MAX ? `${text.slice(0, EXTRA_CHARACTERS_MAX)}…` : text;
}

function hueOf(key) {
    let hash = 0;
    for (const character of key) {
        hash = (hash * 31 + character.codePointAt(0)) % 360;
    }

    return hash;
}
