using Lua;

namespace AkkaKv.Node;

/// <summary>The <c>struct</c> library, which converts between values and binary records.</summary>
internal static class StructFunctions
{
    private const int IntegerSizeLimit = 32;

    public static LuaTable Library { get; } = LuaTables.Library([("pack", Pack), ("size", Size), ("unpack", Unpack)]);

    private static int Pack(LuaCall call)
    {
        var (result, argument) = (new LuaBuffer(call.Budget), 1);
        foreach (var field in Fields(call))
        {
            result.Append('\0', field.PaddingAt(result.Length));
            if (field.Type == 'x')
            {
                result.Append('\0');
            }
            else if (field.Type is 'c' or 's')
            {
                var text = call.Text(argument++);
                if (text.Length < field.Size) throw call.BadArgument(argument, "string too short");
                result.Append(field.Size == 0 ? text : text.AsSpan(0, field.Size)).Append('\0', field.Type == 's' ? 1 : 0);
            }
            else
            {
                var number = call.Number(argument++);
                var bits = field.Type switch
                {
                    'f' => BitConverter.SingleToInt32Bits((float)number),
                    'd' => BitConverter.DoubleToInt64Bits(number),
                    _ => number < 0 ? (long)number : (long)(ulong)number,
                };
                result.AppendInteger(bits, field.Size, field.IsBigEndian);
            }
        }
        return call.Return(result.ToString());
    }

    private static int Unpack(LuaCall call)
    {
        var (data, offset, values) = (call.Text(1), call.Integer(2, 1) - 1, new List<LuaValue>());
        if (offset < 0) throw call.BadArgument(2, "offset must be 1 or greater");
        foreach (var field in Fields(call))
        {
            offset += field.PaddingAt(offset);
            long size = field.Size;
            if (field is { Type: 'c', Size: 0 })
            {
                size = (long)(LuaValues.ToNumber(values.LastOrDefault()) ?? throw call.Error("format 'c0' needs a previous size"));
                values.RemoveAt(values.Count - 1);
            }
            if (size < 0 || size > data.Length - offset) throw call.BadArgument(1, "data string too short");
            if (field.Type == 's' && (size = data.AsSpan((int)offset).IndexOf('\0')) < 0) throw call.Error("unfinished string in data");
            if (values.Count == LuaCall.ResultLimit) throw call.Error("stack overflow (too many results)");
            call.Budget.ReserveString(size);
            if (field.Type != 'x') values.Add(Read(field, data.AsSpan((int)offset, (int)size)));
            offset += field.Type == 's' ? size + 1 : size;
        }
        return call.Return([.. values, offset + 1]);
    }

    private static LuaValue Read(Field field, ReadOnlySpan<char> bytes)
    {
        if (field.Type is 'c' or 's') return bytes.ToString();
        long bits = 0;
        for (var index = 0; index < bytes.Length; index++) bits = (bits << 8) | bytes[field.IsBigEndian ? index : ^(index + 1)];
        var unusedBits = Math.Max(64 - (8 * bytes.Length), 0);
        return field.Type switch
        {
            'f' => BitConverter.Int32BitsToSingle((int)bits),
            'd' => BitConverter.Int64BitsToDouble(bits),
            _ => char.IsLower(field.Type) ? (double)(bits << unusedBits >> unusedBits) : (ulong)bits,
        };
    }

    private static int Size(LuaCall call)
    {
        long size = 0;
        foreach (var field in Fields(call))
        {
            if (field.Size == 0) throw call.BadArgument(0, $"option '{(field.Type == 's' ? "s" : "c0")}' has no fixed size");
            size += field.PaddingAt(size) + (long)field.Size;
        }
        return call.Return(size);
    }

    private static IEnumerable<Field> Fields(LuaCall call)
    {
        var (format, index, isBigEndian, alignment) = (call.Text(0), 0, false, 1);
        while (index < format.Length)
        {
            call.Budget.Step();
            var type = format[index++];
            if (type is '<' or '>') isBigEndian = type == '>';
            else if (type == '!' && !int.IsPow2(alignment = Count(8))) throw call.Error($"alignment {alignment} is not a power of 2");
            else if (type is not ('!' or ' ')) yield return new Field(type, SizeOf(type), isBigEndian, alignment);
        }

        int SizeOf(char type) => type switch
        {
            's' => 0,
            'b' or 'B' or 'x' => 1,
            'h' or 'H' => 2,
            'f' => 4,
            'l' or 'L' or 'T' or 'd' => 8,
            'c' => Count(1),
            'i' or 'I' => Count(4) is var size && size <= IntegerSizeLimit
                ? size
                : throw call.Error($"integral size {size} is larger than limit of {IntegerSizeLimit}"),
            _ => throw call.BadArgument(0, $"invalid format option '{type}'"),
        };

        int Count(int fallback)
        {
            long? count = null;
            for (; index < format.Length && char.IsAsciiDigit(format[index]); index++)
            {
                if ((count = ((count ?? 0) * 10) + format[index] - '0') > int.MaxValue) throw call.Error("integral size overflow");
            }
            return (int)(count ?? fallback);
        }
    }

    private readonly record struct Field(char Type, int Size, bool IsBigEndian, int Alignment)
    {
        public int PaddingAt(long offset) => Type == 'c' || Size == 0 ? 0 : (int)(-offset & (Math.Min(Size, Alignment) - 1));
    }
}
