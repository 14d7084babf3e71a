using System.Xml.Linq;
using static System.FormattableString;

namespace AkkaKv.Benchmarks;

/// <summary>Draws the longest get and put of each half second on a logarithmic scale, with one panel per run.</summary>
internal sealed class LatencyPlot
{
    private const int Width = 900;
    private const int Margin = 60;
    private const int DecadeHeight = 45;
    private const int Decades = 3;
    private const int PanelHeight = (Decades * DecadeHeight) + 75;
    private const long BucketNanoseconds = 500_000_000;
    private const string GetColor = "#0072b2";
    private const string PutColor = "#d55e00";

    private static readonly XNamespace Svg = "http://www.w3.org/2000/svg";

    private readonly List<XElement> _panels = [];

    public void Add(string title, IReadOnlyList<LatencyPhase> phases, IReadOnlyList<LatencySample> samples)
    {
        var (from, until) = (phases[0].From, phases[^1].Until);
        var panel = Element("g", ("transform", Invariant($"translate({Margin},{(_panels.Count * PanelHeight) + 40})")));
        panel.Add(Text(0, -20, Invariant($"{title}: the longest request of each half second, over {(until - from) / 1e9:0} s")));
        panel.Add(Text(Width - 70, -20, "gets", GetColor), Text(Width - 30, -20, "puts", PutColor));
        foreach (var phase in phases)
        {
            panel.Add(Element("rect", ("x", XOf(phase.From)), ("width", XOf(phase.Until) - XOf(phase.From)), ("height", YOf(1)), ("fill", "#f2f2f2")));
            panel.Add(Text(XOf(phase.From), YOf(1) + 15, phase.Name));
        }

        for (var milliseconds = 1; milliseconds <= 1_000; milliseconds *= 10)
        {
            panel.Add(Element("path", ("d", Invariant($"M0 {YOf(milliseconds)}h{Width}")), ("stroke", "#ccc")));
            panel.Add(Text(5 - Margin, YOf(milliseconds) + 4, Invariant($"{milliseconds} ms")));
        }

        foreach (var kind in samples.Where(sample => sample.DueAt >= from && sample.DueAt < until).GroupBy(sample => sample.IsWrite))
        {
            var points = kind.GroupBy(sample => sample.DueAt - ((sample.DueAt - from) % BucketNanoseconds), sample => sample.Milliseconds)
                .OrderBy(bucket => bucket.Key)
                .Select(bucket => Invariant($"{XOf(bucket.Key)},{YOf(bucket.Max())}"));
            panel.Add(Element("polyline", ("points", string.Join(' ', points)), ("fill", "none"), ("stroke", kind.Key ? PutColor : GetColor)));
        }

        _panels.Add(panel);

        int XOf(long time) => (int)(Width * (time - from) / (until - from));
    }

    public void Save(string file)
    {
        var image = Element("svg", ("viewBox", Invariant($"0 0 {Width + Margin + 20} {_panels.Count * PanelHeight}")), ("style", "font: 11px sans-serif"));
        image.Add(Element("rect", ("width", "100%"), ("height", "100%"), ("fill", "white")), _panels);
        File.WriteAllText(file, $"{image}\n");
    }

    private static int YOf(double milliseconds) => (int)Math.Round(DecadeHeight * (Decades - Math.Log10(Math.Max(1, milliseconds))));

    private static XElement Element(string name, params (string Name, object Value)[] attributes) =>
        new(Svg + name, attributes.Select(attribute => new XAttribute(attribute.Name, attribute.Value)));

    private static XElement Text(int x, int y, string text, string color = "black")
    {
        var element = Element("text", ("x", x), ("y", y), ("fill", color));
        element.Add(text);
        return element;
    }
}
