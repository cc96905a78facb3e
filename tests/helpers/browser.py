# SPDX-License-Identifier: Apache-2.0
"""Headless Chromium, and what tests ask of a page in it."""
import re
import shutil

from helpers.lab import wait_for
from helpers.own_names import own_folder


def start(webdriver, *flags):
    options = webdriver.ChromeOptions()
    profile = own_folder("chromium")
    for flag in ("--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run",
                 "--disable-background-networking", "--disable-component-update", "--disable-sync",
                 "--disable-backgrounding-occluded-windows", "--user-data-dir=" + profile,
                 "--window-size=1280,800", *flags):
        options.add_argument(flag)
    options.binary_location = "/usr/bin/chromium"
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    driver = webdriver.Chrome(service=webdriver.chrome.service.Service("/usr/bin/chromedriver"),
                              options=options)
    driver.set_page_load_timeout(30)
    return Browser(driver, profile)


class Browser:
    def __init__(self, driver, profile):
        self.driver, self.profile = driver, profile
        self.js = driver.execute_script

    def stop(self):
        self.driver.quit()
        shutil.rmtree(self.profile, ignore_errors=True)

    def open(self, url, view="placement"):
        """Opens the visualizer. The view "" is its default one, and one in the URL takes precedence."""
        if view and "view=" not in url:
            url += ("&" if "?" in url else "?") + "view=" + view
        self.driver.get(url)
        wait_for("the first event", lambda: self.texts(".node, .stack, #empty"), 30)

    def close_other_tabs(self):
        for tab in set(self.driver.window_handles) - {self.driver.current_window_handle}:
            self.driver.execute_cdp_cmd("Target.closeTarget", {"targetId": tab})

    def texts(self, selector):
        """Of what is visible, in one script: the page may change between two commands."""
        return self.js("return [...document.querySelectorAll(arguments[0])]"
                       ".filter(e => e.checkVisibility()).map(e => e.textContent)", selector)

    def media(self, **features):
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [
            {"name": k.replace("_", "-"), "value": v} for k, v in features.items()]})

    def size(self, width, height):
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": height, "deviceScaleFactor": 1, "mobile": False})

    def key(self, name, **more):
        codes = {"Tab": 9, "Escape": 27, "Enter": 13, "ArrowDown": 40, "ArrowUp": 38,
                 "ArrowLeft": 37, "ArrowRight": 39, "Home": 36, "End": 35,
                 "PageUp": 33, "PageDown": 34, "/": 191}
        for kind in ("rawKeyDown", "keyUp"):
            event = {"type": kind, "key": name, "code": name,
                     "windowsVirtualKeyCode": codes[name], **more}
            self.driver.execute_cdp_cmd("Input.dispatchKeyEvent", event)
        if name == "Enter":
            self.driver.execute_cdp_cmd("Input.dispatchKeyEvent", {"type": "char", "text": "\r"})

    def point(self, selector):
        """The mouse over the middle of an element."""
        x, y = self.js("const r = document.querySelector(arguments[0]).getBoundingClientRect();"
                       "return [r.left + r.width / 2, r.top + r.height / 2]", selector)
        self.driver.execute_cdp_cmd("Input.dispatchMouseEvent",
                                    {"type": "mouseMoved", "x": x, "y": y})

    def drag(self, selector, *shares):
        """Drags the mouse along an element. shares are positions as fractions of its width, from press to release."""
        box = self.box(selector)
        steps = [("mousePressed", shares[0]), *(("mouseMoved", s) for s in shares[1:]), ("mouseReleased", shares[-1])]
        for kind, share in steps:
            self.driver.execute_cdp_cmd("Input.dispatchMouseEvent", {
                "type": kind, "button": "left", "clickCount": 1,
                "x": box["left"] + box["width"] * share, "y": box["top"] + box["height"] / 2})

    def click(self, selector):
        self.js("document.querySelector(arguments[0]).click()", selector)

    def focus(self, selector):
        self.js("document.querySelector(arguments[0]).focus()", selector)

    def type(self, text):
        self.driver.execute_cdp_cmd("Input.insertText", {"text": text})

    def box(self, selector):
        return self.js("return document.querySelector(arguments[0]).getBoundingClientRect().toJSON()", selector)

    def names(self, selector):
        """Returns the task names of the matching cards or overview squares."""
        return self.js("return [...document.querySelectorAll(arguments[0])].map(e => e.ariaLabel.split(' · ')[0])",
                       selector)

    def sees(self, selector, pattern, timeout=30):
        """Waits for an element whose text matches the pattern."""
        try:
            wait_for(pattern, lambda: any(re.search(pattern, t) for t in self.texts(selector)), timeout)
        except AssertionError:
            raise AssertionError(f"no {pattern!r} in {selector}: {self.texts(selector)}") from None

    def focused(self):
        return self.js("const e = document.activeElement;"
                       "return e.id || (e.ariaLabel || e.textContent).split(' · ')[0]")

    def accessibility(self):
        """(role, name) of everything that a screen reader meets."""
        nodes = self.driver.execute_cdp_cmd("Accessibility.getFullAXTree", {})["nodes"]
        return [(n["role"]["value"], n.get("name", {}).get("value", "")) for n in nodes
                if not n.get("ignored")]


# Every piece of visible text against what is behind it, and the marks that carry meaning.
CONTRAST = r"""
function rgb(s) { const m = s.match(/[\d.]+/g).map(Number); return { c: m.slice(0, 3), a: m.length > 3 ? m[3] : 1 }; }
function behind(e) {
  const stack = [];
  for (let p = e; p; p = p.parentElement) {
    const b = rgb(getComputedStyle(p).backgroundColor);
    stack.push(b);
    if (b.a === 1) break;
  }
  return stack.reverse().reduce((under, b) => b.c.map((v, i) => v * b.a + under[i] * (1 - b.a)), [255, 255, 255]);
}
function lum(c) {
  const [r, g, b] = c.map(v => (v /= 255) <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4);
  return 0.2126 * r + 0.7152 * g + 0.0722 * b;
}
function ratio(a, b) { const [x, y] = [lum(a), lum(b)].sort((p, q) => q - p); return (x + 0.05) / (y + 0.05); }
const out = [];
function check(e, colour, least, what) {
  const r = ratio(rgb(colour).c, behind(e));
  out.push([r >= least, what, +r.toFixed(2), colour, behind(e).map(Math.round).join()]);
}
for (const e of document.querySelectorAll('body *')) {
  if (!e.checkVisibility() || e.closest('.sr, .symbols, noscript, script')) continue;
  const s = getComputedStyle(e);
  if ([...e.childNodes].some(n => n.nodeType === 3 && n.data.trim())) check(e, s.color, 4.5, 'text ' + (e.className || e.tagName));
  if (e.tagName === 'INPUT') check(e, getComputedStyle(e, '::placeholder').color, 4.5, 'placeholder');
  if (e.tagName === 'svg') check(e, s.color, 3, 'glyph ' + e.className.baseVal);
  if (e.classList.contains('swatch')) check(e.parentElement, s.backgroundColor, 3, 'swatch');
  if (e.matches('.overview .task.running:not(.unlit)')) check(e.parentElement, s.backgroundColor, 3, 'square');
  if (e.matches('#board:not(.overview) .task')) check(e, getComputedStyle(e, '::before').backgroundColor, 3, 'band');
  if (e.matches('input, .chip')) check(e, s.borderTopColor, 3, 'edge ' + e.className);
}
return out;
"""
