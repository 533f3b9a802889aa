// The user list: one row for each key, ROWS at a time.

import { element, identified, setText, showRows } from '../rooms/dom.js';
import { counted, nodeMark, number, painter } from './painting.js';
import { statusFieldsOf, statusOf } from './status.js';

const ROWS = 200;
const METAS_MAX = 4;
const EXTRA_CHARACTERS_MAX = 120;
const PAINT_GAP_MS = 100;
const PROTOCOL_FIELDS = ['phx_ref', 'phx_ref_prev', 'phx_node'];

const isMotionReduced = matchMedia('(prefers-reduced-motion: reduce)');
const collator = new Intl.Collator();

export class PeopleView {
    #list = document.getElementById('people');
    #note = document.getElementById('people-note');
    #more = document.getElementById('more');
    #count = document.getElementById('room-count');
    #find = document.getElementById('find');
    #findField = document.getElementById('find-field');
    #fresh = new Set();
    #room = null;
    #sorted = [];
    #rowsMax = ROWS;
    #changed = painter(() => this.#paint(), PAINT_GAP_MS);

    constructor() {
        this.#find.addEventListener('input', this.#changed);
        this.#more.addEventListener('click', () => {
            this.#rowsMax += ROWS;
            this.#changed();
        });
    }

    /** Schedules a render. Calls are batched. */
    show(room) {
        this.#room = room;
        this.#changed();
    }

    clear() {
        this.#find.value = '';
        this.#rowsMax = ROWS;
        this.#fresh.clear();
        this.#list.replaceChildren();
    }

    /** Highlights a row briefly. */
    touch(key) {
        this.#fresh.add(key);
    }

    #paint() {
        const { users, ownKey } = this.#room;
        const all = this.#sort(users ?? Object.create(null));
        const wanted = fold(this.#find.value.trim());
        const found = wanted ? all.filter(({ key, name }) => fold(key).includes(wanted) || fold(name).includes(wanted)) : all;
        const shown = [...found.filter(({ key }) => key === ownKey), ...found.filter(({ key }) => key !== ownKey)].slice(0, this.#rowsMax);
        showRows(this.#list, shown.map(({ key, metas }) =>
            identified(key, element('li', 'person', ...personContent(key, metas, key === ownKey)))));
        shown.forEach(({ key }, row) => {
            if (this.#fresh.has(key) && !isMotionReduced.matches) {
                this.#list.children[row].animate([{ backgroundColor: 'var(--fresh)' }, { backgroundColor: 'transparent' }], 1500);
            }
        });
        this.#fresh.clear();

        const devices = all.reduce((sum, { metas }) => sum + metas.length, 0);
        this.#findField.hidden = all.length <= ROWS && !wanted && document.activeElement !== this.#find;
        this.#more.hidden = shown.length === found.length;
        setText(this.#count, users ? `${counted(all.length, 'user', 'users')}, ${counted(devices, 'device', 'devices')}` : '');
        setText(this.#note, noteFor(this.#room, wanted, shown.length, found.length));
    }

    /** By name, in the browser's language. Starts from the previous order, because a nearly sorted array needs few comparisons. */
    #sort(users) {
        const keys = new Set([...this.#sorted.map(({ key }) => key).filter(key => key in users), ...Object.keys(users)]);
        this.#sorted = [...keys]
            .map(key => ({ key, metas: users[key].metas, name: nameOf(key, users[key].metas) }))
            .sort((a, b) => collator.compare(a.name, b.name) || (a.key < b.key ? -1 : 1));
        return this.#sorted;
    }
}

function noteFor({ users, rejection }, wanted, shown, found) {
    if (!users) {
        return rejection?.needsKey ? 'Enter the key to see this room.' : rejection ? '' : 'Loading…';
    }

    if (found === 0) {
        return wanted ? 'No users match.' : 'This room is empty. Join it, or open this page in a second window.';
    }

    return shown < found ? `Showing the first ${number(shown)} of ${number(found)} users.` : '';
}

const isText = value => typeof value === 'string' && value !== '';

/** The name in a user's first meta, or else the key. */
const nameOf = (key, metas) => isText(metas[0].name) ? metas[0].name : key;

/** Without case and accents. */
const fold = text => text.normalize('NFD').replace(/\p{M}/gu, '').toLowerCase();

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

    if (isText(meta.device)) {
        line.append(element('span', 'device', meta.device));
    }

    const extra = extraOf(meta);
    if (extra) {
        const text = extra.length > EXTRA_CHARACTERS_MAX ? `${extra.slice(0, EXTRA_CHARACTERS_MAX)}…` : extra;
        line.append(Object.assign(element('code', 'extra', text), { title: extra }));
    }

    if (meta.phx_node) {
        line.append(element('span', 'at mono', nodeMark(meta.phx_node), meta.phx_node));
    }

    return line;
}

/** The fields of a meta that the row does not show otherwise, such as those of a backend. */
function extraOf(meta) {
    const known = [...['name', 'device'].filter(field => isText(meta[field])), ...PROTOCOL_FIELDS, ...statusFieldsOf(meta)];
    const rest = Object.entries(meta).filter(([member]) => !known.includes(member));
    return rest.map(([member, value]) => `${member}: ${typeof value === 'string' ? value : JSON.stringify(value)}`).join(', ');
}

function hueOf(key) {
    let hash = 0;
    for (const character of key) {
        hash = (hash * 31 + character.codePointAt(0)) % 360;
    }

    return hash;
}
