using System.Globalization;
using System.IO.Hashing;
using System.Text;

namespace AkkaKv.Node;

/// <summary>The condition of <c>SET</c> or <c>DELEX</c>.</summary>
internal enum SetCondition
{
    None,
    IfMissing,
    IfExists,
    IfEqual,
    IfNotEqual,
    IfDigestEqual,
    IfDigestNotEqual,
}

/// <summary>Compares a string with the operand of <c>IFEQ</c>, <c>IFNE</c>, <c>IFDEQ</c> or <c>IFDNE</c>.</summary>
internal static class ValueComparison
{
    private const int DigestLength = 16;

    /// <summary>The comparison that an argument names; null for any other argument.</summary>
    public static SetCondition? Parse(CommandArguments arguments, int index) =>
        arguments.Is(index, "IFEQ"u8) ? SetCondition.IfEqual
        : arguments.Is(index, "IFNE"u8) ? SetCondition.IfNotEqual
        : arguments.Is(index, "IFDEQ"u8) ? SetCondition.IfDigestEqual
        : arguments.Is(index, "IFDNE"u8) ? SetCondition.IfDigestNotEqual
        : null;

    /// <summary>The XXH3 hash in hexadecimal.</summary>
    public static string Digest(ReadOnlySpan<byte> value) => XxHash3.HashToUInt64(value).ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>Returns the error, if any.</summary>
    public static RespValue? Evaluate(SetCondition comparison, ReadOnlySpan<byte> value, ReadOnlySpan<byte> operand, out bool holds)
    {
        if (comparison is SetCondition.IfEqual or SetCondition.IfNotEqual)
        {
            holds = value.SequenceEqual(operand) == (comparison == SetCondition.IfEqual);
            return null;
        }

        holds = Ascii.EqualsIgnoreCase(operand, Digest(value)) == (comparison == SetCondition.IfDigestEqual);
        return operand.Length == DigestLength ? null : RespValue.Error($"ERR must be exactly {DigestLength} hexadecimal characters");
    }
}
