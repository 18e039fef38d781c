"""Drives the console in Debian's Chromium, with the keyboard alone."""

import os
import pathlib
import tempfile
import urllib.parse

from selenium import webdriver
from selenium.webdriver.chrome.service import Service

from harness.commands import wait_for

# An open dialog hides the rest of the page from the keyboard.
_FIND = """
const [selector, text] = arguments;
const found = [...(document.querySelector('dialog[open]') ?? document)
  .querySelectorAll(selector)].find(each => !text || each.textContent === text);
"""
# Hidden and disabled controls do not take the focus.
_FOCUS = _FIND + """
found?.focus();
found?.select?.();
return found === document.activeElement && found.localName;
"""
# Chromium loads parts of its window as web pages, also in headless mode.
_UNUSED_FEATURES = (
    'InitialWebUI,PreloadTopChromeWebUI,SpareRendererForSitePerProcess,'
    'WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,WebUIOmniboxPopup,'
    'WebUIReloadButton,WebUIToolbar')


class Browser:
    """A context manager."""

    def __init__(self, console):
        self.url = console.url
        self._downloads = pathlib.Path(
            tempfile.mkdtemp(dir=pathlib.Path.home()))
        options = webdriver.ChromeOptions()
        options.accept_insecure_certs = True
        options.set_capability('goog:loggingPrefs', {'browser': 'WARNING'})
        options.add_experimental_option('prefs', {
            'download.default_directory': str(self._downloads),
            'profile.default_content_setting_values.automatic_downloads': 1})
        for flag in ('headless', 'no-sandbox', 'disable-gpu', 'no-proxy-server',
                     'disable-dev-shm-usage', 'hide-scrollbars',
                     'window-size=1280,900', 'disable-component-update',
                     'disable-extensions', 'disable-software-rasterizer',
                     'in-process-gpu', 'force-prefers-reduced-motion',
                     'enable-features=NetworkServiceInProcess2',
                     'disable-features=' + _UNUSED_FEATURES,
                     'host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'):
            options.add_argument('--' + flag)
        options.ignore_local_proxy_environment_variables()
        # The path of Chromium's socket must be short.
        self.driver = webdriver.Chrome(options=options, service=Service(
            '/usr/bin/chromedriver', env=os.environ | {'TMPDIR': '/tmp'}))
        self.driver.get(console.address)
        self.find('h1')

    def __enter__(self):
        return self

    def __exit__(self, *raised):
        self.driver.quit()

    def go(self, **route):
        """Returns when the new screen is drawn."""
        address = self.url + '#' + urllib.parse.urlencode(route)
        self.driver.execute_script(
            'history.pushState(null, "", arguments[0]);'
            'dispatchEvent(new Event("hashchange"))', address)
        self.find('h1')

    def text(self, selector='body'):
        return self.driver.execute_script(
            'return document.querySelector(arguments[0])?.innerText ?? ""',
            selector)

    def _wait(self, what, condition):
        try:
            return wait_for(what, condition)
        except AssertionError as error:
            raise AssertionError(f'{error}\n{self.text()[:3000]}\n'
                                 f'{self.driver.get_log("browser")}') from None

    def see(self, text, selector='body'):
        self._wait(text, lambda: text in self.text(selector))

    def _poll(self, script, selector, text=''):
        return self._wait(f'{selector} {text}', lambda:
                          self.driver.execute_script(script, selector, text))

    def find(self, selector, text=''):
        return self._poll(_FIND + 'return found', selector, text)

    def _enter(self):
        self.driver.execute_cdp_cmd('Input.dispatchKeyEvent', {
            'type': 'keyDown', 'key': 'Enter', 'text': '\r',
            'windowsVirtualKeyCode': 13})

    def press(self, text, selector='button, a'):
        self._poll(_FOCUS, selector, text)
        self._enter()

    def fill(self, **values):
        """Enters each line at once, because single keys are expensive."""
        for name, value in values.items():
            if self._poll(_FOCUS, f'[name={name}]') == 'select':
                self.find(f'[name={name}]').send_keys(value)
                continue
            for number, line in enumerate(value.split('\n')):
                if number:
                    self._enter()
                if line or not number:
                    self.driver.execute_cdp_cmd('Input.insertText',
                                                {'text': line})

    def rows(self):
        """Returns the texts of the cells in the first table."""
        self.find('tbody tr')
        return self.driver.execute_script(
            'return [...document.querySelector("tbody").rows].map('
            'row => [...row.cells].map(cell => cell.textContent))')

    def download(self, button, name):
        self.press(button)
        path = self._downloads / name
        self._wait(name, lambda: path.exists() and path.stat().st_size)
        content = path.read_bytes()
        path.unlink()
        return content

    def check_log(self, refusals=False):
        """The page's policy logs each request to another origin as an error."""
        lines = [line for line in self.driver.get_log('browser')
                 if not (refusals and line['source'] == 'network' and
                         line['message'].startswith(self.url + 'api/'))]
        assert not lines, lines
