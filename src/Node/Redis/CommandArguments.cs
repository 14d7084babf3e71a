using System.Buffers.Text;
using System.Text;

namespace AkkaKv.Node;

/// <summary>A command as the client sent it, with its name at index 0. The bytes never change, so they need no copy.</summary>
internal readonly struct CommandArguments(ReadOnlyMemory<byte>[] items)
{
    public int Count => items?.Length ?? 0;

    public ReadOnlyMemory<byte> this[int index] => items[index];

    /// <summary>A random number that stays the same when the command is run again.</summary>
    public int Seed => HashCode.Combine(items);

    public static CommandArguments Of(params string[] words) =>
        new([.. words.Select(word => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(word))]);

    /// <summary>Parses a 64-bit integer as strictly as Redis does: without a plus sign, leading zeros, spaces or negative zero.</summary>
    public static bool TryParseInteger(ReadOnlySpan<byte> text, out long number)
    {
        number = 0;
        return text is [(byte)'0'] || (text is [>= (byte)'1' and <= (byte)'9', ..] or [(byte)'-', >= (byte)'1' and <= (byte)'9', ..]
            && Utf8Parser.TryParse(text, out number, out var length) && length == text.Length);
    }

    /// <summary>True if an argument is the keyword, ignoring case.</summary>
    public bool Is(int index, ReadOnlySpan<byte> keyword) => Ascii.EqualsIgnoreCase(items[index].Span, keyword);

    public bool TryGetInteger(int index, out long number) => TryParseInteger(items[index].Span, out number);

    /// <summary>The start of an argument as text, for an error message.</summary>
    public string Excerpt(int index) => Encoding.UTF8.GetString(items[index].Span[..Math.Min(items[index].Length, 128)]);
}
