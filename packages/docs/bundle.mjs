// Renders the site. The build writes it to dist/bundle, where readDocs() finds it.
export { renderSite as bundle } from "./dist/site/render_site.js";
