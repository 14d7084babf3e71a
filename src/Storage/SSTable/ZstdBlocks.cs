using ZstdSharp;

namespace AkkaKv.Storage;

/// <summary>
/// Encodes and decodes blocks as zstd frames. A context holds several hundred kilobytes of native memory and is expensive to create, so one
/// per CPU is pooled for use by any thread. Additional contexts are created on demand and disposed after use, as is a context whose
/// operation failed.
/// </summary>
internal static class ZstdBlocks
{
    /// <summary>The zstd library's default.</summary>
    public const int DefaultLevel = 3;

    /// <summary>Higher ("ultra") levels use more memory for windows larger than any block.</summary>
    public const int LimitLevel = 19;

    private static readonly Compressor?[] IdleCompressors = new Compressor?[Environment.ProcessorCount];
    private static readonly Decompressor?[] IdleDecompressors = new Decompressor?[Environment.ProcessorCount];

    /// <summary>Returns the bytes written, or 0 if the target is too small.</summary>
    public static int Encode(ReadOnlySpan<byte> content, Span<byte> target, int level)
    {
        var compressor = Rent(IdleCompressors) ?? new Compressor(level);
        var isReusable = false;
        try
        {
            if (compressor.Level != level)
                compressor.Level = level;
            var fits = compressor.TryWrap(content, target, out var length);
            isReusable = true;
            return fits ? length : 0;
        }
        finally
        {
            Return(IdleCompressors, compressor, isReusable);
        }
    }

    /// <summary>Returns the bytes written. Single-pass decoding allocates nothing, even if the frame declares a large window.</summary>
    /// <exception cref="ZstdException">The frame is invalid, or its content does not fit.</exception>
    public static int Decode(ReadOnlySpan<byte> frame, Span<byte> content)
    {
        var decompressor = Rent(IdleDecompressors) ?? new Decompressor();
        var isReusable = false;
        try
        {
            var length = decompressor.Unwrap(frame, content);
            isReusable = true;
            return length;
        }
        finally
        {
            Return(IdleDecompressors, decompressor, isReusable);
        }
    }

    private static T? Rent<T>(T?[] idle) where T : class
    {
        for (var slot = 0; slot < idle.Length; slot++)
        {
            if (Volatile.Read(ref idle[slot]) is not null && Interlocked.Exchange(ref idle[slot], null) is { } context)
                return context;
        }

        return null;
    }

    private static void Return<T>(T?[] idle, T context, bool isReusable) where T : class, IDisposable
    {
        for (var slot = 0; isReusable && slot < idle.Length; slot++)
        {
            if (Volatile.Read(ref idle[slot]) is null && Interlocked.CompareExchange(ref idle[slot], context, null) is null)
                return;
        }

        context.Dispose();
    }
}
