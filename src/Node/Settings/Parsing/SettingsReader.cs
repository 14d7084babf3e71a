using System.Collections.Immutable;
using System.Globalization;

namespace AkkaKv.Node;

/// <summary>
/// Reads typed values. An invalid value is recorded in <see cref="SettingProblems"/> and replaced with its default, so that one pass finds
/// all errors.
/// </summary>
internal sealed class SettingsReader(SettingTree settings, SettingTree reference, SettingProblems problems)
{
    /// <summary>The maximum number of invalid list items named in one error.</summary>
    private const int MaximumShown = 10;

    /// <summary>Character pairs that look like quotes but that HOCON treats as part of the value.</summary>
    private static readonly string[] OtherQuotes = ["''", "\u201C\u201D", "\u201E\u201C", "\u2018\u2019", "\u00AB\u00BB"];

    /// <summary>True if none of the settings has an error. Check this before validating settings against each other.</summary>
    public bool AreValid(params ReadOnlySpan<string> keys)
    {
        foreach (var key in keys)
        {
            if (problems.Has(key)) return false;
        }

        return true;
    }

    /// <summary>Adds an error, unless the setting already has one.</summary>
    /// <param name="key">The key.</param>
    /// <param name="what">The problem, as the rest of a sentence that starts with the key.</param>
    /// <param name="because">A setting that conflicts with this one. If only that one was set, the error points to its location.</param>
    public void Fail(string key, string what, string? because = null)
    {
        var origin = OriginOf(key);
        if (because is not null && origin.Source == EffectiveSetting.Reference) origin = OriginOf(because);
        if (problems.Has(key) || (origin.Source == EffectiveSetting.Reference && problems.IsMisspelled(key))) return;
        problems.Add(key, $"{key} {what}", origin);
    }

    /// <summary>Adds a warning.</summary>
    public void Warn(string key, string what) => problems.Warn(key, $"{key} {what}", OriginOf(key));

    /// <summary>Reads a string; empty if the setting has no value.</summary>
    public string Text(string key)
    {
        switch (settings.Find(SettingPath.Of(key)))
        {
            case SettingText { Normalized: var text }:
                if (OtherQuotes.Any(pair => text.Length > 1 && text[0] == pair[0] && text[^1] == pair[1]))
                    Warn(key, $"is enclosed in {text[0]}{text[^1]}, which become part of the value; use \" for quoting");
                return text;
            case SettingList:
                Fail(key, "is a list; it must be a single value");
                return DefaultOf(key);
            default:
                return "";
        }
    }

    /// <summary>Reads a string that must not be empty.</summary>
    public string Required(string key)
    {
        if (Text(key) is { Length: > 0 } text) return text;
        Fail(key, "is empty");
        return DefaultOf(key);
    }

    /// <summary>Reads a list of strings.</summary>
    public ImmutableArray<string> List(string key, string example = "\"...\"")
    {
        if (settings.Find(SettingPath.Of(key)) is SettingList list && list.Items.All(item => item is SettingText))
            return [.. list.Items.Select(item => ((SettingText)item).Normalized)];
        Fail(key, $"must be a list: [{example}, ...]");
        return [];
    }

    /// <summary>Reads a list, and validates and normalizes each item.</summary>
    /// <param name="key">The key.</param>
    /// <param name="read">Returns the normalized item, or null if it is invalid.</param>
    /// <param name="rule">Describes a valid item, for the error message.</param>
    public ImmutableArray<string> Items(string key, Func<string, string?> read, string rule)
    {
        var items = List(key).Select(item => (Text: item, Value: read(item))).ToList();
        var wrong = items.Where(item => item.Value is null).Select(item => $"'{item.Text}'").Take(MaximumShown).ToList();
        if (wrong.Count > 0) Fail(key, $"contains {string.Join(" and ", wrong)}; each item must be {rule}");
        return [.. items.Select(item => item.Value).OfType<string>()];
    }

    /// <summary>Reads a host name or an IP address. IPv6 addresses are returned in brackets.</summary>
    public string Host(string key)
    {
        var text = Required(key);
        if (HostText.Of(text) is { } host) return host;
        Fail(key, HostText.WithPortOf(text) is null
            ? $"is '{text}'; it must be a host name or an address, without a scheme or port"
            : $"is '{text}'; remove the port and set it in {key[..key.LastIndexOf('.')]}.port");
        return DefaultOf(key);
    }

    /// <summary>Reads one of a fixed set of words, ignoring case.</summary>
    public T Choice<T>(string key, params (string Name, T Value)[] choices)
    {
        var text = Text(key);
        foreach (var (name, value) in choices)
        {
            if (string.Equals(name, text, StringComparison.OrdinalIgnoreCase)) return value;
        }

        var names = choices.DistinctBy(choice => choice.Value).Select(choice => choice.Name).ToList();
        Fail(key, $"is '{text}'; it must be {string.Join(", ", names.SkipLast(1))} or {names[^1]}");
        return choices.First(choice => choice.Name == DefaultOf(key)).Value;
    }

    /// <summary>Reads a Boolean.</summary>
    public bool Switch(string key) => Choice(
        key, ("on", true), ("off", false), ("true", true), ("false", false), ("yes", true), ("no", false), ("1", true), ("0", false));

    /// <summary>Reads an integer.</summary>
    /// <param name="key">The key.</param>
    /// <param name="minimum">The lowest allowed value.</param>
    /// <param name="maximum">The highest allowed value.</param>
    /// <param name="because">The setting that determines a bound; null if both bounds are fixed.</param>
    public int Number(string key, int minimum, int maximum, string? because = null) => (int)LongNumber(key, minimum, maximum, because);

    /// <summary>Reads a 64-bit integer.</summary>
    public long LongNumber(string key, long minimum, long maximum, string? because = null)
    {
        var text = Text(key);
        // JSON generators may write an integer as 3.0.
        const NumberStyles Styles = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint;
        var isInteger = decimal.TryParse(text, Styles, CultureInfo.InvariantCulture, out var number) && decimal.IsInteger(number);
        if (isInteger && number >= minimum && number <= maximum) return (long)number;
        Fail(key, $"is '{text}'; it must be an integer from {minimum} to {maximum}{Because(because)}", because);
        return long.TryParse(DefaultOf(key), CultureInfo.InvariantCulture, out var fallback) ? fallback : minimum;
    }

    public bool IsAutomatic(string key) => Text(key).Equals("auto", StringComparison.OrdinalIgnoreCase);

    /// <summary>Reads a size in bytes; null for <c>auto</c>.</summary>
    public long? BytesOrAutomatic(string key, long minimum, long maximum) => IsAutomatic(key) ? null : Bytes(key, minimum, maximum);

    /// <summary>Reads a size in bytes, with an optional unit: <c>64MiB</c>.</summary>
    public long Bytes(string key, long minimum, long maximum)
    {
        var text = Text(key);
        if (Quantity.TryBytes(text, out var bytes) && bytes >= minimum && bytes <= maximum) return bytes;
        Fail(key, $"is '{text}'; it must be a number of bytes from {minimum} to {maximum}, optionally with a unit such as KiB or MiB");
        return Quantity.TryBytes(DefaultOf(key), out bytes) ? bytes : minimum;
    }

    /// <summary>Reads a limit in bytes, or bytes per second. Returns <see cref="long.MaxValue"/> for <c>unlimited</c>.</summary>
    public long Rate(string key, long minimum) =>
        string.Equals(Text(key), "unlimited", StringComparison.OrdinalIgnoreCase) ? long.MaxValue : Bytes(key, minimum, long.MaxValue);

    /// <summary>Reads a duration.</summary>
    public TimeSpan Duration(string key, TimeSpan minimum, TimeSpan maximum, string? because = null)
    {
        var text = Text(key);
        if (!Quantity.TryDuration(text, out var duration))
        {
            Fail(key, $"is '{text}'; it must be a duration such as 250ms, 5s, 10m, 2h or 7d");
        }
        else if (duration < minimum || duration > maximum)
        {
            var range = $"from {minimum.TotalMilliseconds} to {maximum.TotalMilliseconds} ms";
            Fail(key, $"is {duration.TotalMilliseconds} ms; it must be {range}{Because(because)}", because);
        }
        else
        {
            if (text.All(char.IsAsciiDigit) && text != "0" && text.Length < 3)
                Warn(key, $"is {text} without a unit, which means {text} ms; write {text}s for seconds");
            return duration;
        }

        return Quantity.TryDuration(DefaultOf(key), out duration) ? duration : minimum;
    }

    private string Because(string? key) => key is null ? "" : $", because {key} is {Text(key)}";

    private string DefaultOf(string key) => reference.Find(SettingPath.Of(key)) is SettingText text ? text.Text : "";

    private SettingOrigin OriginOf(string key) =>
        settings.Find(SettingPath.Of(key))?.Origin ?? new SettingOrigin(EffectiveSetting.Reference);
}
