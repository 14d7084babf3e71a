using System.Globalization;

namespace AkkaKv.Node;

/// <summary>The <c>ttl</c> of a request: seconds, with up to three decimals.</summary>
internal static class TtlParameter
{
    private const long MaximumSeconds = 36_500L * 24 * 60 * 60;

    /// <summary>Returns null if the parameter is absent. Throws <see cref="BadHttpInput"/> if it is invalid.</summary>
    public static TimeSpan? Parse(string? text) => text is null ? null
        : decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds)
            && seconds >= 0.001m && seconds <= MaximumSeconds && decimal.Round(seconds, 3) == seconds
            ? TimeSpan.FromMilliseconds((long)(seconds * 1000))
            : throw new BadHttpInput($"ttl is '{text}'; it must be seconds from 0.001 to {MaximumSeconds}, with at most three decimals.");
}
