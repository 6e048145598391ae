// SPDX-License-Identifier: Apache-2.0
#pragma clang diagnostic ignored "-Wc23-extensions"
#include "StorePage.h"

#include <string.h>

static const unsigned char index_html[] = {
#embed "Assets/index.html"
};
static const unsigned char app_css[] = {
#embed "Assets/app.css"
};
static const unsigned char icon_svg[] = {
#embed "Assets/icon.svg"
};
static const unsigned char main_js[] = {
#embed "Assets/main.js"
};
static const unsigned char api_js[] = {
#embed "Assets/api.js"
};
static const unsigned char dom_js[] = {
#embed "Assets/dom.js"
};
static const unsigned char pages_js[] = {
#embed "Assets/pages.js"
};
static const unsigned char charts_js[] = {
#embed "Assets/charts.js"
};

static const struct {
    const char *name;
    const unsigned char *bytes;
    size_t count;
} files[] = {
    {"index.html", index_html, sizeof index_html},
    {"app.css", app_css, sizeof app_css},
    {"icon.svg", icon_svg, sizeof icon_svg},
    {"main.js", main_js, sizeof main_js},
    {"api.js", api_js, sizeof api_js},
    {"dom.js", dom_js, sizeof dom_js},
    {"pages.js", pages_js, sizeof pages_js},
    {"charts.js", charts_js, sizeof charts_js},
};

const unsigned char *store_page_file(const char *name, size_t *count) {
    for (size_t index = 0; index < sizeof files / sizeof files[0]; index++) {
        if (strcmp(files[index].name, name) == 0) {
            *count = files[index].count;
            return files[index].bytes;
        }
    }
    return NULL;
}
