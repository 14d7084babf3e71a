using System.Globalization;
using System.Text.RegularExpressions;

namespace AkkaKv.Cli;

/// <summary>Parses the date of a <see cref="TimeText"/>. Names of months and weekdays are English.</summary>
internal static partial class DateText
{
    private static readonly DateTimeFormatInfo Names = DateTimeFormatInfo.InvariantInfo;

    /// <exception cref="FormatException">The text is not a date, or is ambiguous.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The date does not exist.</exception>
    public static DateTime Parse(string text)
    {
        text = Connector().Replace(text, "").Trim();
        var words = text.Split([' ', ',', '.', '/', '-'], StringSplitOptions.RemoveEmptyEntries);
        var weekday = words.Length > 0 ? IndexOfName(Names.DayNames, words[0]) : -1;
        if (weekday >= 0) words = words[1..];

        var date = FromOneNumber(string.Concat(words), words.Length) ?? FromWords(words, text);
        if (weekday >= 0 && (int)date.DayOfWeek != weekday)
            throw new FormatException($"{date:yyyy-MM-dd} is a {date.DayOfWeek}, not a {(DayOfWeek)weekday}");
        return date;
    }

    /// <summary>Reads ISO 8601's basic calendar dates, ordinal dates and week dates.</summary>
    private static DateTime? FromOneNumber(string text, int words)
    {
        if (WeekDate().IsMatch(text)) return ISOWeek.ToDateTime(Number(text[..4]), Number(text[5..7]), (DayOfWeek)Number(text[7..]));
        if (words > 2 || !IsNumber(text)) return null;
        if (text.Length == 8 && words == 1) return new DateTime(Number(text[..4]), Number(text[4..6]), Number(text[6..]));
        if (text.Length != 7) return null;
        var year = Number(text[..4]);
        var date = new DateTime(year, 1, 1).AddDays(Number(text[4..]) - 1);
        ArgumentOutOfRangeException.ThrowIfNotEqual(date.Year, year);
        return date;
    }

    private static DateTime FromWords(string[] words, string text)
    {
        var named = Array.FindIndex(words, word => MonthOf(word) > 0);
        var numbers = words.Where((_, index) => index != named).ToArray();
        if (!Array.TrueForAll(numbers, number => number.Length <= 4 && IsNumber(number))) throw Unknown();
        if (named < 0) return FromNumbers(numbers, text);

        var month = MonthOf(words[named]);
        return numbers switch
        {
            [{ Length: 4 } year, { Length: <= 2 } day] => new DateTime(Number(year), month, Number(day)),
            [{ Length: <= 2 } day, { Length: 4 } year] => new DateTime(Number(year), month, Number(day)),
            // RFC 822 and RFC 850 have two-digit years. POSIX defines their century.
            [{ Length: <= 2 } day, { Length: 2 } year] when named == 1 =>
                new DateTime(Number(year) + (Number(year) < 69 ? 2000 : 1900), month, Number(day)),
            [{ Length: <= 2 }] => throw new FormatException("it has no year"),
            _ => throw Unknown(),
        };
    }

    private static DateTime FromNumbers(string[] numbers, string text) => numbers switch
    {
        [{ Length: 4 } year, { Length: <= 2 } month, { Length: <= 2 } day] => new DateTime(Number(year), Number(month), Number(day)),
        [{ Length: <= 2 } first, { Length: <= 2 } second, { Length: 4 } year] =>
            FromYearLast(Number(first), Number(second), Number(year), hasDots: text.Contains('.', StringComparison.Ordinal)),
        [{ Length: <= 2 }, { Length: <= 2 }, { Length: <= 2 }] =>
            throw new FormatException("the order of day, month and year is ambiguous; write the date as YYYY-MM-DD"),
        [] => throw new FormatException("it has no date"),
        _ => throw Unknown(),
    };

    /// <summary>Locales that write dates with dots put the day first. With slashes or hyphens, both orders are common.</summary>
    private static DateTime FromYearLast(int first, int second, int year, bool hasDots)
    {
        if (second > 12) return new DateTime(year, first, second);
        if (first > 12 || first == second || hasDots) return new DateTime(year, second, first);
        var (monthFirst, dayFirst) = (new DateTime(year, first, second), new DateTime(year, second, first));
        throw new FormatException($"the date is ambiguous; write {monthFirst:yyyy-MM-dd} or {dayFirst:yyyy-MM-dd}");
    }

    /// <summary>Returns 0 if the word is not a month.</summary>
    private static int MonthOf(string word) => IndexOfName(Names.MonthNames, word) + 1;

    private static int IndexOfName(string[] names, string word) =>
        Array.FindIndex(names, name => word.Length >= 3 && name.StartsWith(word, StringComparison.OrdinalIgnoreCase));

    private static bool IsNumber(string text) => text.All(char.IsAsciiDigit);

    private static int Number(string digits) => int.Parse(digits, CultureInfo.InvariantCulture);

    private static FormatException Unknown() => new("its date is not in a known format");

    /// <summary>The text between a date and its time of day.</summary>
    [GeneratedRegex(@"(?<=[0-9])([Tt:_]| at) *$")]
    private static partial Regex Connector();

    [GeneratedRegex("^[0-9]{4}W[0-9]{3}$")]
    private static partial Regex WeekDate();
}
