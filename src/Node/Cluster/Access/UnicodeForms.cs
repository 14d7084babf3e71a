using System.Globalization;
using System.Text;

namespace AkkaKv.Node;

/// <summary>The canonical normalization forms of Unicode text, NFC and NFD (Unicode Standard Annex 15).</summary>
/// <remarks>
/// <see cref="string.Normalize()"/> returns its input unchanged under invariant globalization, which lets a node run without ICU. The
/// character data is in UnicodeForms.txt, and is loaded when the first text that is not ASCII is normalized.
/// </remarks>
internal static class UnicodeForms
{
    // Hangul syllables are composed arithmetically from a leading consonant, a vowel and an optional trailing consonant.
    private const int FirstSyllable = 0xAC00;
    private const int FirstLeading = 0x1100;
    private const int FirstVowel = 0x1161;
    private const int BeforeTrailing = 0x11A7;
    private const int Leadings = 19;
    private const int Vowels = 21;
    private const int Trailings = 28;

    private static readonly Lazy<CharacterData> Data = new(CharacterData.Load);

    /// <summary>Returns NFD. Unpaired surrogates become U+FFFD, as they do in UTF-8.</summary>
    public static string Decomposed(string text) => Ascii.IsValid(text) ? text : TextOf(Decompose(text));

    /// <summary>Returns NFC. Unpaired surrogates become U+FFFD, as they do in UTF-8.</summary>
    public static string Composed(string text)
    {
        if (Ascii.IsValid(text)) return text;
        var result = new List<int>();
        var starter = -1;
        foreach (var point in Decompose(text))
        {
            var isReachable = starter >= 0 && (starter == result.Count - 1 || ClassOf(result[^1]) < ClassOf(point));
            if (isReachable && Compose(result[starter], point) is { } composite)
            {
                result[starter] = composite;
                continue;
            }

            if (ClassOf(point) == 0) starter = result.Count;
            result.Add(point);
        }

        return TextOf(result);
    }

    private static List<int> Decompose(string text)
    {
        var result = new List<int>();
        foreach (var rune in text.EnumerateRunes()) Append(rune.Value);
        return result;

        void Append(int point)
        {
            if (IsSyllable(point))
            {
                var (pair, trailing) = Math.DivRem(point - FirstSyllable, Trailings);
                result.AddRange(FirstLeading + (pair / Vowels), FirstVowel + (pair % Vowels));
                if (trailing > 0) result.Add(BeforeTrailing + trailing);
            }
            else if (Data.Value.Decompositions.TryGetValue(point, out var parts))
            {
                foreach (var part in parts) Append(part);
            }
            else
            {
                // Consecutive combining marks are kept in a stable order by class.
                var (index, own) = (result.Count, ClassOf(point));
                while (own > 0 && index > 0 && ClassOf(result[index - 1]) > own) index--;
                result.Insert(index, point);
            }
        }
    }

    private static int? Compose(int first, int second)
    {
        if (first - FirstLeading is >= 0 and < Leadings && second - FirstVowel is >= 0 and < Vowels)
            return FirstSyllable + ((((first - FirstLeading) * Vowels) + second - FirstVowel) * Trailings);
        if (IsSyllable(first) && (first - FirstSyllable) % Trailings == 0 && second - BeforeTrailing is > 0 and < Trailings)
            return first + second - BeforeTrailing;
        return Data.Value.Compositions.TryGetValue((first, second), out var composite) ? composite : null;
    }

    private static bool IsSyllable(int point) => point - FirstSyllable is >= 0 and < Leadings * Vowels * Trailings;

    private static int ClassOf(int point) => Data.Value.CombiningClasses.GetValueOrDefault(point);

    private static string TextOf(List<int> points) => string.Concat(points.Select(char.ConvertFromUtf32));

    private sealed class CharacterData
    {
        public Dictionary<int, int> CombiningClasses { get; } = [];

        public Dictionary<int, int[]> Decompositions { get; } = [];

        public Dictionary<(int First, int Second), int> Compositions { get; } = [];

        public static CharacterData Load()
        {
            var data = new CharacterData();
            using var reader = new StreamReader(typeof(UnicodeForms).Assembly.GetManifestResourceStream("AkkaKv.Node.UnicodeForms.txt")!);
            var lines = reader.ReadToEnd().Split('\n', StringSplitOptions.TrimEntries).Where(line => line is [not '#', ..]);
            foreach (var entry in lines.SelectMany(line => line.Split(' ')))
            {
                int[] numbers = [.. entry.Split(':', '=', '>', '+').Select(Hexadecimal)];
                if (entry.Contains(':', StringComparison.Ordinal)) data.CombiningClasses.Add(numbers[0], numbers[1]);
                else data.Decompositions.Add(numbers[0], numbers[1..]);
                if (entry.Contains('=', StringComparison.Ordinal)) data.Compositions.Add((numbers[1], numbers[2]), numbers[0]);
            }

            return data;
        }

        private static int Hexadecimal(string text) => int.Parse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
    }
}
