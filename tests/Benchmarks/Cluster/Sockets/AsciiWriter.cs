using System.Buffers;
using System.Buffers.Text;

namespace AkkaKv.Benchmarks;

internal static class AsciiWriter
{
    private const int NumberLimitBytes = 11;

    /// <summary>Appends a number in decimal.</summary>
    public static void WriteNumber(this IBufferWriter<byte> writer, int number)
    {
        Utf8Formatter.TryFormat(number, writer.GetSpan(NumberLimitBytes), out var length);
        writer.Advance(length);
    }
}
