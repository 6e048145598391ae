// SPDX-License-Identifier: Apache-2.0
// The libraries of the web UI, from Debian's packages. scripts/setup installs them.
#pragma clang diagnostic ignored "-Wc23-extensions"
#include "PageFiles.h"

// Debian 12 has only xterm.js 3, whose browser bundle is empty. There scripts/setup unpacks the package of Debian 13.
#if __has_embed("/usr/local/share/javascript/xterm/addons/canvas/canvas.js")
#define XTERM(path) QUOTED(/usr/local/share/javascript/xterm/path)
#elif __has_embed("/usr/share/javascript/xterm/addons/canvas/canvas.js")
#define XTERM(path) QUOTED(/usr/share/javascript/xterm/path)
#else
#error "xterm.js 5 is not installed: run scripts/setup build"
#endif
#if !__has_embed("/usr/share/javascript/codemirror/lib/codemirror.js")
#error "CodeMirror is not installed: run scripts/setup build"
#endif
#define QUOTED(path) #path

static const unsigned char xterm_js[] = {
#embed XTERM(xterm.js)
};
static const unsigned char xterm_css[] = {
#embed XTERM(xterm.css)
};
static const unsigned char xterm_fit_js[] = {
#embed XTERM(addons/fit/fit.js)
};
static const unsigned char xterm_canvas_js[] = {
#embed XTERM(addons/canvas/canvas.js)
};
static const unsigned char codemirror_js[] = {
#embed "/usr/share/javascript/codemirror/lib/codemirror.js"
};
static const unsigned char codemirror_css[] = {
#embed "/usr/share/javascript/codemirror/lib/codemirror.css"
};
static const unsigned char codemirror_yaml_js[] = {
#embed "/usr/share/javascript/codemirror/mode/yaml/yaml.js"
};
static const unsigned char codemirror_json_js[] = {
#embed "/usr/share/javascript/codemirror/mode/javascript/javascript.js"
};

#define LIBRARY(name, bytes) {name, bytes, sizeof(bytes)}
static const struct page_file libraries[] = {
    LIBRARY("xterm.js", xterm_js),
    LIBRARY("xterm.css", xterm_css),
    LIBRARY("xterm-fit.js", xterm_fit_js),
    LIBRARY("xterm-canvas.js", xterm_canvas_js),
    LIBRARY("codemirror.js", codemirror_js),
    LIBRARY("codemirror.css", codemirror_css),
    LIBRARY("codemirror-yaml.js", codemirror_yaml_js),
    LIBRARY("codemirror-json.js", codemirror_json_js),
};

const struct page_file *page_library_at(size_t number) {
    return number < sizeof(libraries) / sizeof(libraries[0]) ? &libraries[number] : NULL;
}
