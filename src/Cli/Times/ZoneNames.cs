namespace AkkaKv.Cli;

/// <summary>Resolves the name or abbreviation of a time zone.</summary>
internal static class ZoneNames
{
    private const string UseOffset = "give an offset such as +02:00 instead";

    /// <summary>Abbreviations that several populous regions use for different offsets.</summary>
    private static readonly string[] Ambiguous = ["AST", "CST", "IST"];

    /// <summary>The abbreviations of each offset, in hours.</summary>
    private static readonly (double Hours, string Names)[] Abbreviations =
    [
        (-11, "SST"), (-10, "HST"), (-9, "AKST HDT"), (-8, "PST AKDT"), (-7, "MST PDT"), (-6, "MDT"), (-5, "EST CDT"), (-4, "EDT"),
        (-3.5, "NST"), (-3, "ADT"), (-2.5, "NDT"), (0, "Z UT UTC GMT WET"), (1, "CET MET BST WAT WEST"), (2, "CEST MEST EET CAT SAST"),
        (3, "EEST EAT IDT MSK"), (5, "PKT"), (7, "WIB"), (8, "AWST HKT SGT WITA"), (9, "JST KST WIT"), (9.5, "ACST"), (10, "AEST CHST"),
        (10.5, "ACDT"), (11, "AEDT"), (12, "NZST"), (13, "NZDT"),
    ];

    /// <summary>Returns the zone's offset at a local time.</summary>
    /// <exception cref="FormatException">The name is unknown, or does not determine one offset.</exception>
    public static TimeSpan OffsetOf(string name, DateTime local)
    {
        if (name.Contains('/', StringComparison.Ordinal)) return OffsetInRegion(name, local);
        name = name.ToUpperInvariant();
        if (Ambiguous.Contains(name)) throw AmbiguousName(name);
        var known = Array.Find(Abbreviations, offset => offset.Names.Split(' ').Contains(name));
        if (known.Names is null) throw UnknownName(name);

        // A few regions reuse a well-known abbreviation, as the Philippines do with PST.
        var offset = TimeSpan.FromHours(known.Hours);
        if (offset != TimeSpan.Zero && IsUsedDifferentlyBy(TimeZoneInfo.Local, name, offset)) throw AmbiguousName(name);
        return offset;
    }

    private static bool IsUsedDifferentlyBy(TimeZoneInfo zone, string name, TimeSpan offset) =>
        name == zone.StandardName
            ? offset != zone.BaseUtcOffset
            : name == zone.DaylightName && offset != zone.BaseUtcOffset + TimeSpan.FromHours(1);

    private static TimeSpan OffsetInRegion(string name, DateTime local)
    {
        if (!TimeZoneInfo.TryFindSystemTimeZoneById(name, out var zone)) throw UnknownName(name);
        if (zone.IsAmbiguousTime(local)) throw new FormatException($"that time occurs twice in {name}; {UseOffset}");
        if (zone.IsInvalidTime(local)) throw new FormatException($"the clocks in {name} skip that time");
        return zone.GetUtcOffset(local);
    }

    private static FormatException AmbiguousName(string name) => new($"the time zone {name} is ambiguous; {UseOffset}");

    private static FormatException UnknownName(string name) => new($"the time zone {name} is unknown; {UseOffset}");
}
