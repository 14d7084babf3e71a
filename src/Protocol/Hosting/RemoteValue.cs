using System.Runtime.CompilerServices;

namespace AkkaKv.Hosting;

/// <summary>
/// Carries the value of a typed message through Akka's JSON serializer, which would silently drop buffers and read-only members. The
/// default encoding of stored values keeps them, or throws.
/// </summary>
internal static class RemoteValue
{
    /// <summary>Returns null for the default, which some structures cannot encode. Their own equality may ignore fields.</summary>
    public static byte[]? Encode<T>(T? value) =>
        RuntimeHelpers.Equals(value, default(T)) ? null : ValueCodec.Encode(AkkaKvSerializer.Default, value).Bytes.ToArray();

    public static T? Decode<T>(byte[]? bytes) =>
        bytes is null ? default : ValueCodec.Decode<T>(AkkaKvSerializer.Default, key: default, bytes, contentType: "");
}
