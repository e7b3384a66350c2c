// Keeps the state of a page in the URL's fragment: #/topics?filter=shop/**.

/** route returns the path and the parameters (URLSearchParams) of the current URL. */
export function route() {
  const [, path, query] = location.hash.match(/^#?([^?]*)\??(.*)$/s);
  return {path: path || '/', params: new URLSearchParams(query)};
}

/** query encodes an object as '?a=1&b=2'. Empty values are left out, and lists repeat a name. */
export function query(params = {}) {
  const pairs = Object.entries(params)
    .flatMap(([name, value]) => [value].flat().map(v => [name, v]))
    .filter(([, value]) => value != null && value !== '' && value !== false);
  const text = new URLSearchParams(pairs).toString().replaceAll('%2F', '/');
  return text && `?${text}`;
}

/** link returns the href of a page with parameters. */
export const link = (path, params) => `#${path}${query(params)}`;

/** changed returns the href of the current page with some parameters changed. */
export function changed(changes) {
  const {path, params} = route();
  return link(path, {...Object.fromEntries(params), ...changes});
}

/** remember changes parameters of the current URL. The page is not shown anew. */
export function remember(changes) {
  history.replaceState(null, '', changed(changes));
}

/** param returns a parameter of the current URL, or otherwise if it is absent or empty. */
export const param = (name, otherwise = '') => route().params.get(name) || otherwise;
