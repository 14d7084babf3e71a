using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Parses the <c>ttl</c> parameter: seconds, with up to three decimal places.</summary>
internal static class TtlParameter
{
    private static readonly long MaximumSeconds = (long)RequestLimits.MaximumTimeToLive.TotalSeconds;

    /// <summary>Returns null if the parameter is absent. Throws <see cref="BadHttpInput"/> if it is invalid.</summary>
    public static TimeSpan? Parse(string? text) => text is null ? null
        : decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds)
            && seconds >= 0.001m && seconds <= MaximumSeconds && decimal.Round(seconds, 3) == seconds
            ? TimeSpan.FromMilliseconds((long)(seconds * 1000))
            : throw new BadHttpInput($"ttl is '{text}'; it must be from 0.001 to {MaximumSeconds} seconds, with at most three decimals.");
}
