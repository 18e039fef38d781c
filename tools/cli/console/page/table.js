// A table that sorts all its rows and shows one page of them.
import {el, update} from './dom.js';
import {count} from './format.js';
import {button} from './widgets.js';

/**
 * @typedef {object} Column
 * @property {string} name
 * @property {(row: any) => import('./dom.js').Child} show
 * @property {(row: any) => any} [order] Makes the column sortable.
 * @property {string} [style] The classes of its cells.
 */

/**
 * A sortable column of integers, which may be unknown.
 * @param {string} name @param {(row: any) => any} value @param {(value: any) => string} format
 * @returns {Column}
 */
export const numbers = (name, value, format = count) =>
  ({name, style: 'number', show: row => format(value(row)), order: row => BigInt(value(row) ?? -1)});

export class Table {
  node = el('div', {}, el('p.empty', {}, 'Loading…'));
  /**
   * The rows of the present page.
   * @type {any[]}
   */
  shown = [];
  /** @type {any[]} */
  #rows = [];
  #page = 0;

  /**
   * @param {Column[]} columns
   * @param {string} empty The text for a table without rows.
   * @param {{sortBy?: string, opens?: boolean}} options With `opens`, a click on a row follows its link.
   */
  constructor(columns, empty, {sortBy = '', opens = false} = {}) {
    this.columns = columns;
    this.empty = empty;
    this.opens = opens;
    this.sorted = columns.find(column => column.name === sortBy && column.order);
    this.descending = this.sorted?.style === 'number';
  }

  /** @param {any[]} rows */
  set(rows = this.#rows, page = this.#page) {
    this.#rows = rows;
    this.#page = Math.max(0, Math.min(page, Math.ceil(rows.length / 200) - 1));
    const [order, sign, first] = [this.sorted?.order, this.descending ? -1 : 1, 200 * this.#page];
    if (order) {
      rows = rows.map(row => [order(row), row])
        .sort(([a], [b]) => a < b ? -sign : a > b ? sign : 0).map(pair => pair[1]);
    }
    this.shown = rows.slice(first, first + 200);
    update(this.node,
      el('div.scroll', {}, el('table', {},
        el('thead', {}, el('tr', {}, this.columns.map(column => this.#head(column)))),
        el('tbody', {}, this.shown.map(row => this.#row(row))))),
      !rows.length && el('p.empty', {}, this.empty),
      rows.length > 200 && el('div.row.pad', {},
        el('span.dim.grow', {}, `${count(first + 1)} to ${count(first + this.shown.length)} of ${count(rows.length)}`),
        button('Previous', () => this.set(this.#rows, this.#page - 1)),
        button('Next', () => this.set(this.#rows, this.#page + 1))));
    return this;
  }

  /** @param {Column} column */
  #head(column) {
    const sort = () => {
      this.descending = this.sorted === column ? !this.descending : column.style === 'number';
      this.sorted = column;
      this.set(this.#rows, 0);
      this.node.querySelector('[aria-sort] button').focus();
    };
    return el('th.' + (column.style ?? ''),
      {'aria-sort': this.sorted === column && (this.descending ? 'descending' : 'ascending')},
      column.order ? button(column.name, sort) : column.name);
  }

  /** @param {any} row */
  #row(row) {
    /** @param {any} event */
    const open = event => {
      if (!event.target.closest('a') && !String(getSelection())) event.currentTarget.querySelector('a').click();
    };
    return el(this.opens ? 'tr.opens' : 'tr', {onclick: this.opens && open},
      this.columns.map(column => el('td.' + (column.style ?? ''), {}, column.show(row))));
  }
}
