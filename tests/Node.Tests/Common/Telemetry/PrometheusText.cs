using System.Globalization;
using System.Text.RegularExpressions;

namespace AkkaKv.Node.Tests;

/// <summary>One line of a scrape.</summary>
internal sealed record Sample(string Name, IReadOnlyDictionary<string, string> Labels, double Value);

/// <summary>The text format of Prometheus (0.0.4), parsed strictly: anything that a scraper would reject throws <see cref="FormatException"/>.</summary>
internal sealed partial class PrometheusText
{
    private static readonly string[] Endings = ["_bucket", "_count", "_sum"];

    private static readonly string[] Types = ["counter", "gauge", "histogram", "summary", "untyped"];

    /// <summary>The type of each family.</summary>
    public Dictionary<string, string> Families { get; } = new(StringComparer.Ordinal);

    public List<Sample> Samples { get; } = [];

    public static PrometheusText Parse(string text)
    {
        var scrape = new PrometheusText();
        var series = new HashSet<string>(StringComparer.Ordinal);
        if (!text.EndsWith('\n')) throw new FormatException("the last line does not end");
        foreach (var line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (line == "# EOF" || line.StartsWith("# HELP ", StringComparison.Ordinal) || line.StartsWith("# UNIT ", StringComparison.Ordinal)) continue;
            if (line.StartsWith('#'))
            {
                scrape.AddType(line);
                continue;
            }

            var match = SampleLine().Match(line);
            if (!match.Success) throw new FormatException($"no sample: {line}");
            var labels = match.Groups["labels"].Captures.Count == 0 ? [] : LabelsOf(match.Groups["labels"].Value, line);
            if (!series.Add(match.Groups["name"].Value + string.Concat(labels.OrderBy(label => label.Key).Select(label => $"\u0001{label.Key}\u0002{label.Value}"))))
                throw new FormatException($"a series stands twice: {line}");
            scrape.Samples.Add(new Sample(match.Groups["name"].Value, labels, NumberOf(match.Groups["value"].Value, line)));
        }

        scrape.CheckSamples();
        return scrape;
    }

    /// <summary>The sum of all series of a name, whatever their labels; 0 if there is none.</summary>
    public double Total(string name, params (string Label, string Value)[] labels) => Samples
        .Where(sample => sample.Name == name && labels.All(label => sample.Labels.GetValueOrDefault(label.Label) == label.Value))
        .Sum(sample => sample.Value);

    private void AddType(string line)
    {
        var parts = line.Split(' ');
        if (parts is not ["#", "TYPE", var name, var type] || !Types.Contains(type)) throw new FormatException($"no comment that is known: {line}");
        if (!Families.TryAdd(name, type)) throw new FormatException($"a family has two types: {line}");
    }

    private void CheckSamples()
    {
        foreach (var sample in Samples)
        {
            if (FamilyOf(sample.Name) is null) throw new FormatException($"{sample.Name} is of no family");
            if (double.IsNaN(sample.Value)) throw new FormatException($"{sample.Name} is no number");
        }

        foreach (var (family, _) in Families.Where(family => family.Value == "histogram"))
        {
            foreach (var group in Samples.Where(sample => sample.Name == family + "_bucket").GroupBy(SeriesOf))
            {
                var buckets = group.OrderBy(sample => NumberOf(sample.Labels["le"], family)).ToList();
                if (buckets[^1].Labels["le"] != "+Inf") throw new FormatException($"{family} has no last bucket");
                if (!buckets.Zip(buckets.Skip(1)).All(pair => pair.First.Value <= pair.Second.Value)) throw new FormatException($"the buckets of {family} do not add up");
                var count = Samples.Single(sample => sample.Name == family + "_count" && SeriesOf(sample) == group.Key);
                if (count.Value != buckets[^1].Value) throw new FormatException($"the count of {family} is not that of its buckets");
            }
        }
    }

    private static string SeriesOf(Sample sample) =>
        string.Join(',', sample.Labels.Where(label => label.Key != "le").OrderBy(label => label.Key).Select(label => $"{label.Key}={label.Value}"));

    private string? FamilyOf(string name) => Families.ContainsKey(name)
        ? name
        : Endings.Where(end => name.EndsWith(end, StringComparison.Ordinal)).Select(end => name[..^end.Length])
            .FirstOrDefault(family => Families.GetValueOrDefault(family) is "histogram" or "summary");

    private static Dictionary<string, string> LabelsOf(string text, string line)
    {
        var labels = new Dictionary<string, string>(StringComparer.Ordinal);
        var at = 0;
        foreach (Match match in Label().Matches(text))
        {
            if (match.Index != at || !labels.TryAdd(match.Groups["name"].Value, Regex.Unescape(match.Groups["value"].Value)))
                throw new FormatException($"labels that are none: {line}");
            at = match.Index + match.Length;
        }

        return at == text.Length ? labels : throw new FormatException($"labels that are none: {line}");
    }

    private static double NumberOf(string text, string line) => text switch
    {
        "+Inf" => double.PositiveInfinity,
        "-Inf" => double.NegativeInfinity,
        _ => double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : throw new FormatException($"no number: {line}"),
    };

    [GeneratedRegex(@"^(?<name>[a-zA-Z_:][a-zA-Z0-9_:]*)(\{(?<labels>.*)\})? (?<value>[^ ]+)( -?\d+)?$")]
    private static partial Regex SampleLine();

    [GeneratedRegex(@"(?<name>[a-zA-Z_][a-zA-Z0-9_]*)=""(?<value>([^""\\\n]|\\[\\""n])*)"",?")]
    private static partial Regex Label();
}
