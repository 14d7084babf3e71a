using Lua;

namespace AkkaKv.Node;

/// <summary>The <c>cmsgpack</c> library. It has the same types as in Redis: strings are <c>str</c>, and extensions are rejected.</summary>
internal static class MessagePackFunctions
{
    /// <summary>As in Redis, a table that is nested more deeply is packed as nil.</summary>
    private const int PackDepthLimit = 16;

    private const int UnpackDepthLimit = 1000;

    public static LuaTable Library { get; } = LuaTables.Library(
    [
        ("pack", Pack),
        ("unpack", call => Unpack(call, limit: 0, offset: 0)),
        ("unpack_limit", call => Unpack(call, call.Integer(1), call.Integer(2, 0))),
        ("unpack_one", call => Unpack(call, limit: 1, call.Integer(1, 0))),
    ]);

    private static int Pack(LuaCall call)
    {
        if (call.Count == 0) throw call.BadArgument(-1, "MessagePack pack needs input.");
        var output = new LuaBuffer(call.Budget);
        foreach (var value in call.Arguments) Write(value, depth: 0, output, call.Budget);
        return call.Return(output.ToString());
    }

    private static void Write(LuaValue value, int depth, LuaBuffer output, ScriptBudget budget)
    {
        if (LuaValues.AsString(value) is { } text)
        {
            if (text.Length is >= 32 and <= byte.MaxValue) WriteTagged(0xd9, text.Length, 1, output);
            else WriteHeader(text.Length, shortTag: 0xa0, shortLimit: 32, longTag: 0xda, output);
            output.Append(text);
        }
        else if (LuaValues.AsNumber(value) is { } number)
        {
            WriteNumber(number, output);
        }
        else if (LuaValues.AsTable(value) is { } table && depth < PackDepthLimit)
        {
            WriteTable(LuaTables.Contents(table), depth + 1, output, budget);
        }
        else
        {
            output.Append(value.Type != LuaValueType.Boolean ? '\xc0' : value.ToBoolean() ? '\xc3' : '\xc2');
        }
    }

    private static void WriteNumber(double number, LuaBuffer output)
    {
        var integer = LuaNumbers.Truncate(number);
        var (tag, bits, size) = integer switch
        {
            _ when integer != number && (float)number == number => (0xca, BitConverter.SingleToInt32Bits((float)number), 4),
            _ when integer != number => (0xcb, BitConverter.DoubleToInt64Bits(number), 8),
            > uint.MaxValue => (0xcf, integer, 8),
            > ushort.MaxValue => (0xce, integer, 4),
            > byte.MaxValue => (0xcd, integer, 2),
            > sbyte.MaxValue => (0xcc, integer, 1),
            >= -32 => ((byte)integer, 0L, 0),
            >= sbyte.MinValue => (0xd0, integer, 1),
            >= short.MinValue => (0xd1, integer, 2),
            >= int.MinValue => (0xd2, integer, 4),
            _ => (0xd3, integer, 8),
        };
        WriteTagged(tag, bits, size, output);
    }

    private static void WriteTable(LuaTable table, int depth, LuaBuffer output, ScriptBudget budget)
    {
        budget.Check();
        var (count, largest) = (0, 0.0);
        foreach (var (key, _) in table)
        {
            var index = LuaValues.AsNumber(key) is >= 1 and var number && double.IsInteger(number) ? number : double.PositiveInfinity;
            (count, largest) = (count + 1, Math.Max(largest, index));
        }
        if (largest == count)
        {
            WriteHeader(count, shortTag: 0x90, shortLimit: 16, longTag: 0xdc, output);
            for (var index = 1; index <= count; index++) Write(table[index], depth, output, budget);
            return;
        }
        WriteHeader(count, shortTag: 0x80, shortLimit: 16, longTag: 0xde, output);
        foreach (var (key, value) in table)
        {
            Write(key, depth, output, budget);
            Write(value, depth, output, budget);
        }
    }

    /// <summary>The tag for a 32-bit length follows the tag for a 16-bit length.</summary>
    private static void WriteHeader(int length, int shortTag, int shortLimit, int longTag, LuaBuffer output)
    {
        if (length < shortLimit) output.Append((char)(shortTag | length));
        else if (length <= ushort.MaxValue) WriteTagged(longTag, length, 2, output);
        else WriteTagged(longTag + 1, length, 4, output);
    }

    private static void WriteTagged(int tag, long bits, int size, LuaBuffer output) =>
        output.Append((char)tag).AppendInteger(bits, size, isBigEndian: true);

    /// <summary>With a limit or an offset, the first result is the next offset, or -1 at the end.</summary>
    private static int Unpack(LuaCall call, long limit, long offset)
    {
        var (data, readsAll) = (call.Text(0), limit == 0 && offset == 0);
        if (limit < 0 || offset < 0) throw call.Error($"Invalid request to unpack with offset of {offset} and limit of {data.Length}.");
        if (offset > data.Length) throw call.Error($"Start offset {offset} greater than input length {data.Length}.");
        var rest = data.AsSpan((int)offset);
        var values = new List<LuaValue>();
        while (!rest.IsEmpty && (readsAll || values.Count < limit))
        {
            if (values.Count == LuaCall.ResultLimit) throw call.Error("stack overflow (too many return values at once)");
            values.Add(Read(call, ref rest, depth: 0));
        }
        return readsAll ? call.Return([.. values]) : call.Return([rest.IsEmpty ? -1 : data.Length - rest.Length, .. values]);
    }

    private static LuaValue Read(LuaCall call, ref ReadOnlySpan<char> rest, int depth)
    {
        if (depth > UnpackDepthLimit) throw call.Error("stack overflow (too many nested tables)");
        var tag = (int)ReadInteger(call, ref rest, 1);
        return tag switch
        {
            < 0x80 or >= 0xe0 => (sbyte)tag,
            < 0x90 => ReadTable(call, ref rest, tag & 15, isMap: true, depth),
            < 0xa0 => ReadTable(call, ref rest, tag & 15, isMap: false, depth),
            < 0xc0 => Take(call, ref rest, tag & 31).ToString(),
            0xc0 => LuaValue.Nil,
            0xc2 or 0xc3 => tag == 0xc3,
            0xca => BitConverter.Int32BitsToSingle((int)ReadInteger(call, ref rest, 4)),
            0xcb => BitConverter.Int64BitsToDouble(ReadInteger(call, ref rest, 8)),
            >= 0xcc and <= 0xcf => (ulong)ReadInteger(call, ref rest, 1 << (tag - 0xcc)),
            0xd0 => (sbyte)ReadInteger(call, ref rest, 1),
            0xd1 => (short)ReadInteger(call, ref rest, 2),
            0xd2 => (int)ReadInteger(call, ref rest, 4),
            0xd3 => ReadInteger(call, ref rest, 8),
            >= 0xd9 and <= 0xdb => Take(call, ref rest, ReadInteger(call, ref rest, 1 << (tag - 0xd9))).ToString(),
            >= 0xdc => ReadTable(call, ref rest, ReadInteger(call, ref rest, 2 << (tag & 1)), isMap: tag >= 0xde, depth),
            _ => throw call.Error("Bad data format in input."),
        };
    }

    private static LuaTable ReadTable(LuaCall call, ref ReadOnlySpan<char> rest, long count, bool isMap, int depth)
    {
        var table = new LuaTable(0, 0);
        for (long index = 1; index <= count; index++)
            LuaTables.Set(call, table, isMap ? Read(call, ref rest, depth + 1) : index, Read(call, ref rest, depth + 1));
        return table;
    }

    private static long ReadInteger(LuaCall call, ref ReadOnlySpan<char> rest, int size)
    {
        long bits = 0;
        foreach (var character in Take(call, ref rest, size)) bits = (bits << 8) | character;
        return bits;
    }

    private static ReadOnlySpan<char> Take(LuaCall call, scoped ref ReadOnlySpan<char> rest, long length)
    {
        if (length > rest.Length) throw call.Error("Missing bytes in input.");
        call.Budget.ReserveString(length);
        var taken = rest[..(int)length];
        rest = rest[(int)length..];
        return taken;
    }
}
