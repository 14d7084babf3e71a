using System.Globalization;

namespace AkkaKv.Cli;

/// <summary>Formats sizes and times for display.</summary>
internal static class Units
{
    private static readonly string[] Sizes = ["B", "KB", "MB", "GB", "TB", "PB"];

    /// <summary>A size with about three digits, in powers of 1,024.</summary>
    public static string Bytes(long bytes)
    {
        double size = bytes;
        var unit = 0;
        while (size >= 1000 && unit < Sizes.Length - 1)
        {
            size /= 1024;
            unit++;
        }

        var digits = unit == 0 || size >= 100 ? "0" : size >= 10 ? "0.0" : "0.00";
        return size.ToString(digits, CultureInfo.InvariantCulture) + " " + Sizes[unit];
    }

    /// <summary>A duration in its largest whole unit.</summary>
    public static string Seconds(double seconds) => seconds switch
    {
        < 120 => string.Create(CultureInfo.InvariantCulture, $"{seconds:0} s"),
        < 2 * 3600 => string.Create(CultureInfo.InvariantCulture, $"{seconds / 60:0} min"),
        < 2 * 86400 => string.Create(CultureInfo.InvariantCulture, $"{seconds / 3600:0} h"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{seconds / 86400:0} d"),
    };

    public static string Moment(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    /// <summary>A time to the millisecond that is not before the given one, so that it can be passed back as an upper bound.</summary>
    public static string MomentRoundedUp(DateTimeOffset time) =>
        time.UtcDateTime.AddTicks(TimeSpan.TicksPerMillisecond - 1).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
}
