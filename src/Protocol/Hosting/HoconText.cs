using System.Globalization;
using System.Text;

namespace AkkaKv.Hosting;

/// <summary>Writes settings as HOCON, one per line, omitting null values.</summary>
internal sealed class HoconText
{
    private readonly StringBuilder _lines = new();

    public HoconText Add(string key, string? value) => value is null ? this : Line(key, Quote(value));

    public HoconText Add(string key, bool? value) => value is not { } isOn ? this : Line(key, isOn ? "on" : "off");

    public HoconText Add(string key, int? value) =>
        value is not { } number ? this : Line(key, number.ToString(CultureInfo.InvariantCulture));

    public HoconText Add(string key, TimeSpan? value) =>
        value is not { } time ? this : Line(key, time.TotalMilliseconds.ToString("0", CultureInfo.InvariantCulture) + "ms");

    public HoconText Add(string key, IReadOnlyList<string>? value) =>
        value is null ? this : Line(key, $"[{string.Join(", ", value.Select(Quote))}]");

    /// <summary>Quotes and escapes a string.</summary>
    public static string Quote(string text) =>
        $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    public override string ToString() => _lines.ToString();

    private HoconText Line(string key, string value)
    {
        _lines.Append(key).Append(" = ").Append(value).Append('\n');
        return this;
    }
}
