/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/load/plot.h"

#include <math.h>
#include <stddef.h>

#define PLOT_WIDTH  720
#define PLOT_HEIGHT 420
#define PLOT_LEFT   70
#define PLOT_RIGHT  20
#define PLOT_TOP    40
#define PLOT_BOTTOM 50
#define PLOT_STEPS  160u

struct plot {
    FILE *file;
    double x_low, x_high; /* what the axes cover; y in powers of ten */
    double y_low, y_high;
};

static double plot_x(const struct plot *plot, double x)
{
    const double part = (x - plot->x_low) / (plot->x_high - plot->x_low);
    return PLOT_LEFT + part * (PLOT_WIDTH - PLOT_LEFT - PLOT_RIGHT);
}

static double plot_y(const struct plot *plot, double us)
{
    const double part = (log10(fmax(us, 1e-3)) - plot->y_low) / (plot->y_high - plot->y_low);
    return PLOT_HEIGHT - PLOT_BOTTOM - part * (PLOT_HEIGHT - PLOT_TOP - PLOT_BOTTOM);
}

/* Whole powers of ten around what is to be seen. */
static void plot_cover(struct plot *plot, double min_us, double max_us)
{
    plot->y_low = floor(log10(fmax(min_us, 1e-3)));
    plot->y_high = fmax(ceil(log10(fmax(max_us, 1e-3))), plot->y_low + 1);
}

static void plot_text(
    const struct plot *plot, double x, double y, const char *anchor, const char *text)
{
    fprintf(plot->file, "<text x=\"%.1f\" y=\"%.1f\" text-anchor=\"%s\">", x, y, anchor);
    for (; *text != 0; text++) {
        if (*text == '<' || *text == '>' || *text == '&')
            fprintf(plot->file, "&#%d;", *text);
        else
            fputc(*text, plot->file);
    }
    fputs("</text>\n", plot->file);
}

static void plot_tick_x(const struct plot *plot, double x, const char *text)
{
    const double at = plot_x(plot, x);
    fprintf(plot->file, "<path class=\"grid\" d=\"M%.1f %d V%d\"/>\n", at, PLOT_TOP,
        PLOT_HEIGHT - PLOT_BOTTOM);
    plot_text(plot, at, PLOT_HEIGHT - PLOT_BOTTOM + 18, "middle", text);
}

static void plot_open(const struct plot *plot, const char *title, const char *x_name)
{
    fprintf(plot->file,
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %d\" "
        "font-family=\"sans-serif\" "
        "font-size=\"12\">\n<style>path{fill:none;stroke-width:2}.grid{stroke:#ddd;stroke-width:1}"
        "</style>\n<rect width=\"100%%\" height=\"100%%\" fill=\"white\"/>\n",
        PLOT_WIDTH, PLOT_HEIGHT);
    plot_text(plot, PLOT_WIDTH / 2.0, 22, "middle", title);
    plot_text(plot, PLOT_WIDTH / 2.0, PLOT_HEIGHT - 12, "middle", x_name);
    for (int power = (int)plot->y_low; power <= (int)plot->y_high; power++) {
        char text[32];
        const double us = pow(10, power), y = plot_y(plot, us);
        snprintf(text, sizeof text, "%g µs", us);
        fprintf(plot->file, "<path class=\"grid\" d=\"M%d %.1f H%d\"/>\n", PLOT_LEFT, y,
            PLOT_WIDTH - PLOT_RIGHT);
        plot_text(plot, PLOT_LEFT - 6, y + 4, "end", text);
    }
}

/* ---- latency by percentile ---- */

/* Nines: 0 is the least, 1 is p90, 2 is p99. */
static double plot_percent(double nines)
{
    return 100 - 100 * pow(10, -nines);
}

void plot_latency(FILE *file, const char *title, const struct histogram *histogram)
{
    static const struct {
        double nines;
        const char *name;
    } tick[] = {{0.30103, "p50"}, {1, "p90"}, {2, "p99"}, {3, "p99.9"}, {4, "p99.99"}};
    struct plot plot = {.file = file, .x_low = tick[0].nines, .x_high = 4};
    plot_cover(&plot, (double)histogram_percentile(histogram, 50) / 1e3,
        (double)histogram_percentile(histogram, 99.99) / 1e3);
    plot_open(&plot, title, "share of calls that took no longer");
    for (size_t i = 0; i < sizeof tick / sizeof *tick; i++)
        plot_tick_x(&plot, tick[i].nines, tick[i].name);
    fputs("<path stroke=\"#06c\" d=\"", file);
    for (unsigned i = 0; i <= PLOT_STEPS; i++) {
        const double nines = plot.x_low + (plot.x_high - plot.x_low) * i / PLOT_STEPS;
        const uint64_t ns = histogram_percentile(histogram, plot_percent(nines));
        fprintf(file, "%c%.1f %.1f", i == 0 ? 'M' : 'L', plot_x(&plot, nines),
            plot_y(&plot, (double)ns / 1e3));
    }
    fputs("\"/>\n</svg>\n", file);
}

/* ---- latency by rate ---- */

static void plot_line(const struct plot *plot, const struct plot_point *point, unsigned points,
    size_t offset, const char *colour, const char *name)
{
    double y = 0;
    fprintf(plot->file, "<path stroke=\"%s\" d=\"", colour);
    for (unsigned i = 0; i < points; i++) {
        const double us = *(const double *)((const char *)&point[i] + offset);
        y = plot_y(plot, us);
        fprintf(plot->file, "%c%.1f %.1f", i == 0 ? 'M' : 'L', plot_x(plot, point[i].rate), y);
    }
    fputs("\"/>\n", plot->file);
    if (points != 0)
        plot_text(plot, plot_x(plot, point[points - 1].rate), y - 6, "end", name);
}

void plot_curve(FILE *file, const char *title, const struct plot_point *point, unsigned points)
{
    struct plot plot = {.file = file, .x_high = 1};
    double min_us = points != 0 ? point[0].p50_us : 1, max_us = min_us;
    for (unsigned i = 0; i < points; i++) {
        min_us = fmin(min_us, point[i].p50_us);
        max_us = fmax(max_us, point[i].p999_us);
        plot.x_high = fmax(plot.x_high, point[i].rate);
    }
    plot_cover(&plot, min_us, max_us);
    plot_open(&plot, title, "calls a second");
    for (unsigned i = 0; i <= 4; i++) {
        char text[32];
        snprintf(text, sizeof text, "%.0f", plot.x_high * i / 4);
        plot_tick_x(&plot, plot.x_high * i / 4, text);
    }
    plot_line(&plot, point, points, offsetof(struct plot_point, p999_us), "#c30", "p99.9");
    plot_line(&plot, point, points, offsetof(struct plot_point, p99_us), "#e90", "p99");
    plot_line(&plot, point, points, offsetof(struct plot_point, p50_us), "#06c", "p50");
    fputs("</svg>\n", file);
}
